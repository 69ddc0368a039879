#!/usr/bin/env node
const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);
const { setFlagsFromString } = require("node:v8");
const { requireCached } = require("../dist/bundle/compile-cache.js");

// Health checks run the image's `mc` every few seconds, so it loads none of the other commands.
requireCached(process.argv[2] === "mc" ? "./mc.js" : "./quorumfs.js");

// During large transfers, these keep the young heap small and full collections rare. They are set here because a shebang
// can pass flags only with `env -S`, which BusyBox lacks. They come last, because V8 then rejects the cached bytecode of
// Node.js's own modules.
setFlagsFromString("--semi-space-growth-factor=1");
setFlagsFromString("--heap-growing-percent=300");
