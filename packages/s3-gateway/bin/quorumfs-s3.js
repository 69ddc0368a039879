#!/bin/sh
":" //; export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-8}" MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
":" //; node --disable-wasm-trap-handler --version > /dev/null 2>&1 || exec node "$0" "$@" # too old, and says so
":" //; exec node --initial-old-space-size=64 --max-semi-space-size=16 --disable-wasm-trap-handler "$0" "$@"
// This file is both a shell script (the lines above) and a Node.js module (those below), because the launchers that
// package managers write do not understand a shebang that sets variables. `serverRuntime` in packages/platform explains
// the settings.
import "../../platform/bin/check-node.cjs";

void import("../../server/dist/bundle/compile-cache.js").then(() => import("../../server/dist/bundle/quorumfs-s3.js"));
