#!/usr/bin/env bash
# Usage: login-servers.sh keycloak|active-directory FOLDER
# Starts that server on loopback with fresh data, runs the tests of logins against it, and ends it.
# Downloads are kept in FOLDER.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
work=$2
mkdir -p "$work"
data=$(mktemp -d)
pid=

finish() {
  if [ -n "$pid" ] && kill "$pid" 2>/dev/null; then wait "$pid" || true; fi
  rm -rf "$data"
}
trap finish EXIT

accepts() { (exec 3<>"/dev/tcp/$1/$2") 2>/dev/null; }

# Runs a command in the background, and waits until the probe, which is the first argument, succeeds.
serve() {
  local probe=$1
  shift
  "$@" >"$data/log" 2>&1 &
  pid=$!
  for _ in $(seq 600); do
    if $probe; then return; fi
    kill -0 "$pid" 2>/dev/null || break
    sleep 0.5
  done
  echo "$1 did not start:" >&2
  cat "$data/log" >&2
  exit 1
}

keycloak() {
  local version=26.7.3 port
  if [ ! -f "$work/keycloak-quarkus-dist-$version.tar.gz" ]; then
    mvn --quiet --batch-mode dependency:copy \
      "-Dartifact=org.keycloak:keycloak-quarkus-dist:$version:tar.gz" "-DoutputDirectory=$work"
  fi
  WARREN_TEST_OAUTH2_PROXY=$(command -v oauth2-proxy || echo "$work/proxy/bin/oauth2-proxy")
  if [ ! -x "$WARREN_TEST_OAUTH2_PROXY" ]; then
    echo "needs oauth2-proxy 7.15 or newer on the PATH, or micromamba to install it"
    micromamba create --yes --quiet --prefix "$work/proxy" --channel conda-forge oauth2-proxy=7.15
  fi
  tar --extract --file "$work/keycloak-quarkus-dist-$version.tar.gz" --directory "$data" --strip-components 1
  port=$(node -e "const s = require('node:net').createServer()
    s.listen(0, '127.0.0.1', () => { console.log(s.address().port); s.close() })")
  export WARREN_TEST_OAUTH2_PROXY WARREN_TEST_KEYCLOAK=http://127.0.0.1:$port
  KC_BOOTSTRAP_ADMIN_USERNAME=admin KC_BOOTSTRAP_ADMIN_PASSWORD=admin \
    serve "grep --quiet Listening.on $data/log" "$data/bin/kc.sh" start-dev --http-host=127.0.0.1 "--http-port=$port"
}

# Samba has fixed ports, so it gets an address of its own, and needs root.
active_directory() {
  export WARREN_TEST_ACTIVE_DIRECTORY=127.0.0.38
  if accepts "$WARREN_TEST_ACTIVE_DIRECTORY" 636; then
    echo "another server has port 636 of $WARREN_TEST_ACTIVE_DIRECTORY" >&2
    exit 1
  fi
  local settings=$data/etc/smb.conf
  samba-tool domain provision --quiet --configfile=/dev/null "--targetdir=$data" --server-role=dc \
    --realm=CORP.TEST --domain=CORP --host-name=dc1 --dns-backend=NONE --adminpass=Admin-pass1 \
    "--option=interfaces=$WARREN_TEST_ACTIVE_DIRECTORY/8" '--option=bind interfaces only=yes' \
    '--option=server services=ldap' "--option=pid directory=$data" "--option=log file=$data/samba.log"
  samba-tool domain passwordsettings set --quiet --account-lockout-threshold=3 \
    "--configfile=$settings" "--URL=$data/private/sam.ldb"
  serve "accepts $WARREN_TEST_ACTIVE_DIRECTORY 3269" samba "--configfile=$settings" --foreground --no-process-group --model=single
}

"${1/-/_}"
cd "$root"
npx vitest run --config test/vitest.config.ts "test/conformance/logins/$1.test.ts"
