#!/usr/bin/env bash
# Fuzzes all protocols with Jazzer.js (see ../attack/README.md). Exits with 1 if anything was found.
#
#   run.sh [SECONDS]      fuzzes that long (3600), and goes on from the corpus of earlier runs
#   run.sh sweep          gives every field of every frame extreme values, one after the other
#   run.sh replay FILE    plays one input, and prints its exception or what the clients got
#
# WARREN_FUZZ_DIR says where the build, the corpus and the findings are kept (dist/fuzz).
# On Linux, Jazzer.js needs glibc 2.38 or newer.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=${WARREN_FUZZ_DIR:-$root/dist/fuzz}
jazzer=${XDG_CACHE_HOME:-$HOME/.cache}/warren-ci/jazzer-4.0.0
export NODE_PATH=$root/node_modules

# The target is one file, so the source may change while the fuzzer runs.
build() {
  (cd "$root" && node_modules/.bin/rolldown test/fuzz/target.ts --platform node --format cjs --no-codeSplitting \
    --external msgpackr/pack,re2js,lmdb,piscina --file "$work/$1" >/dev/null)
}

mkdir -p "$work/corpus" "$work/findings"
echo '{ "type": "commonjs" }' >"$work/package.json"
if [ "${1:-}" = replay ]; then
  build replay.js
  exec node -e 'require(process.argv[1]).replay(fs.readFileSync(process.argv[2])).then(console.log)' "$work/replay.js" "$2"
fi

build target.js
cd "$work"
# Most inputs create and delete the files of a stream, which is much faster in memory.
if [ -d /dev/shm ]; then TMPDIR=/dev/shm; fi
TMPDIR=$(mktemp -d "${TMPDIR:-/tmp}/warren-fuzz-XXXXXX")
export TMPDIR
trap 'rm -rf "$TMPDIR"' EXIT
if [ "${1:-}" = sweep ]; then
  time node -e 'require("./target.js").sweep()'
else
  [ -d "$jazzer" ] || npm install --prefix "$jazzer" --ignore-scripts --no-audit @jazzer.js/core@4.0.0
  node -e 'require("./target.js").writeSeeds("corpus")'
  time "$jazzer/node_modules/.bin/jazzer" target.js corpus --timeout 300000 --disableBugDetectors '.*' \
    --includes target.js -- \
    -max_total_time="${1:-3600}" -max_len=4096 -rss_limit_mb=4096 -report_slow_units=300 \
    -artifact_prefix=findings/ -print_final_stats=1
fi
if [ -n "$(ls findings)" ]; then
  head -n 4 "$work"/findings/*.txt
  exit 1
fi
