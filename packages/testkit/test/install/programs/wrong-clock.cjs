// Loaded into every process of a machine: moves its wall clock by the milliseconds in the file CLOCK_OFFSET_FILE.
const { readFileSync } = require("node:fs");

const trueNow = Date.now;
const readOffset = () => Number(readFileSync(process.env.CLOCK_OFFSET_FILE, "utf8"));
let offsetMs = readOffset();
setInterval(() => (offsetMs = readOffset()), 200).unref();
Date.now = () => trueNow() + offsetMs;
