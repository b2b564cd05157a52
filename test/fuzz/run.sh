#!/usr/bin/env bash
# Fuzzes the broker with Jazzer.js (see ../attack/README.md). Exits with 1 if anything was found.
#
#   run.sh [TARGET] [SECONDS]      fuzzes that long (3600), and goes on from the corpus of earlier runs
#   run.sh [TARGET] sweep          gives every field extreme values, one after the other
#   run.sh [TARGET] replay FILE    plays one input, and prints its exception or what the clients got
#
# TARGET is protocols (the default), operators, http or listeners. http needs `npm run build` first.
# WARREN_FUZZ_DIR says where the build, the corpus and the findings are kept (dist/fuzz).
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
export WARREN_FUZZ_TARGET=protocols
if [ -f "$root/test/fuzz/targets/${1:-}.ts" ]; then
  WARREN_FUZZ_TARGET=$1
  shift
fi
work=${WARREN_FUZZ_DIR:-$root/dist/fuzz}/$WARREN_FUZZ_TARGET
jazzer=${XDG_CACHE_HOME:-$HOME/.cache}/warren-ci/jazzer-4.0.0
export NODE_PATH=$root/node_modules

# The target is one file, so the source may change while the fuzzer runs.
build() {
  (cd "$root" && node_modules/.bin/rolldown test/fuzz/target.ts --platform node --format cjs --no-codeSplitting \
    --external msgpackr/pack,re2js,lmdb,piscina,fastify --file "$work/$1" >/dev/null)
}

# Sets `node` to a command that can load Jazzer.js. On Linux that needs glibc 2.38, so on an older system,
# such as Debian 12, Node.js is started with the libraries of conda-forge.
install_jazzer() {
  [ -d "$jazzer" ] || npm install --prefix "$jazzer" --ignore-scripts --no-audit @jazzer.js/core@4.0.0
  node=(node)
  if node -e 'require(process.argv[1])' "$jazzer/node_modules/@jazzer.js/fuzzer" 2>/dev/null; then return; fi
  if [ ! -d "$jazzer/glibc" ]; then
    command -v micromamba >/dev/null || { echo 'Jazzer.js needs glibc 2.38, or micromamba to get it.' >&2 && exit 2; }
    micromamba create -qy -p "$jazzer/glibc" -c conda-forge "sysroot_linux-$(uname -m | sed s/x86_//)=2.39" libstdcxx
  fi
  local libraries=("$jazzer"/glibc/*/sysroot/lib64)
  node=("$libraries"/ld-linux-*.so.? --library-path "$libraries:$jazzer/glibc/lib" "$(node -p process.execPath)")
}

mkdir -p "$work/corpus" "$work/findings"
if [ "$WARREN_FUZZ_TARGET" = http ]; then cp "$root"/dist/gateways/http/{page,docs}.json.br "$work"; fi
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
  install_jazzer
  node -e 'require("./target.js").writeSeeds("corpus")'
  time "${node[@]}" "$jazzer/node_modules/.bin/jazzer" target.js corpus --timeout 3600000 --disableBugDetectors '.*' \
    --includes target.js -- \
    -max_total_time="${1:-3600}" -max_len=4096 -rss_limit_mb=4096 -report_slow_units=300 \
    -artifact_prefix=findings/ -print_final_stats=1
fi
if [ -n "$(ls findings)" ]; then
  head -n 4 "$work"/findings/*.txt
  exit 1
fi
