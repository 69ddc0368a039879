#!/usr/bin/env node
// This is CommonJS, which spares the start of Node.js's loader for ES modules.
require("../../platform/bin/check-node.cjs");
const { requireCached } = require("../dist/bundle/compile-cache.js");

// Health checks run the image's `mc` every few seconds, so it loads none of the other commands.
requireCached(process.argv[2] === "mc" ? "./mc.js" : "./quorumfs.js");
