#!/usr/bin/env node
import { setFlagsFromString } from "node:v8";
import "../dist/bundle/compile-cache.js";

// During large transfers, these keep the young heap small and full collections rare. They are set here because a shebang
// can pass flags only with `env -S`, which BusyBox lacks.
setFlagsFromString("--semi-space-growth-factor=1");
setFlagsFromString("--heap-growing-percent=300");

// Health checks run the image's `mc` every few seconds, so it loads none of the other commands.
await (process.argv[2] === "mc" ? import("../dist/bundle/mc.js") : import("../dist/bundle/quorumfs.js"));
