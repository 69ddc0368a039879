#!/bin/sh
":" //; export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-8}" MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
":" //; exec node --initial-old-space-size=64 --max-semi-space-size=16 --disable-wasm-trap-handler "$0" "$@"
// This file is both a shell script (the lines above) and a Node.js module (those below), because the launchers that
// package managers write do not understand a shebang that sets variables. `serverRuntime` in packages/platform explains
// the settings.
import "../../server/dist/bundle/compile-cache.js";

await import("../../server/dist/bundle/quorumfs-s3.js");
