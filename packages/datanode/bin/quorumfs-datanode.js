#!/bin/sh
":" //; export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-24}" MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
":" //; node --disable-wasm-trap-handler --version > /dev/null 2>&1 || exec node "$0" "$@" # too old, and says so
":" //; exec node --initial-old-space-size=64 --max-semi-space-size=16 --disable-wasm-trap-handler "$0" "$@"
// A shell runs the lines above, and Node.js those below. The launchers that package managers write do not understand a
// shebang that sets variables. `serverRuntime` and `threadPool` in packages/platform explain the settings.
import "../../platform/bin/check-node.cjs";

void import("../../server/dist/bundle/compile-cache.js").then(() => import("../../server/dist/bundle/quorumfs-datanode.js"));
