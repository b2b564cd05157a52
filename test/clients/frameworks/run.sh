#!/usr/bin/env bash
# run.sh javascript|python|java FOLDER: uses the broker for tests from a project in FOLDER. The code in Python and
# Java is taken from the documentation. WARREN_PACKAGE names a tarball to install in place of this checkout.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
mkdir -p "$2/$1"
cd "$2/$1"
echo '{ "private": true }' >package.json
PATH=$PWD/node_modules/.bin:$PATH

install() { npm install --silent --ignore-scripts --no-audit --no-fund "${WARREN_PACKAGE:-$root}" "$@"; }

# block LANGUAGE N prints the Nth block of code in that language.
block() {
  awk -v fence="\`\`\`$1" -v wanted="$2" '/^```$/ { on = 0 } on; $0 == fence && ++seen == wanted { on = 1 }' \
    "$root/docs/start/testing-other-languages.md"
}

case $1 in
  javascript)
    install amqplib@2 jest@30 typescript@7 @types/node@26
    cp "$here/broker.test.cjs" .
    jest --detectOpenHandles
    "$root/node_modules/.bin/vitest" run --globals
    echo "import { createBroker, type Message } from 'warren-broker'
      export const first = createBroker().then((broker): Message[] => broker.queue('q').messages())
      // @ts-expect-error
      createBroker({ clock: 'fast' })" | tee types.mts >types.cts
    tsc --noEmit --strict --types node --module nodenext types.mts types.cts
    ;;
  python)
    install
    python3 -m venv venv
    venv/bin/pip install --quiet pytest 'pika>=1.5' requests
    block python 1 >conftest.py
    block python 2 >test_offers.py
    venv/bin/pytest --quiet
    ;;
  java)
    install
    mkdir -p src/test/java
    cp "$here/pom.xml" .
    block java 1 >src/test/java/Warren.java
    block java 2 >src/test/java/OffersTest.java
    mvn --quiet --batch-mode -DfailIfNoTests test
    ;;
esac
