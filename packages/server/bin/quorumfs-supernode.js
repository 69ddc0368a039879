#!/bin/sh
":" //; export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-8}" MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
":" //; exec node --initial-old-space-size=64 --max-semi-space-size=16 --disable-wasm-trap-handler "$0" "$@"
// A shell runs the lines above, and Node.js those below. The launchers that package managers write do not understand a
// shebang that sets variables. `serverRuntime` in packages/platform explains the settings.
import "../dist/bundle/compile-cache.js";

await import("../dist/bundle/quorumfs-supernode.js");
