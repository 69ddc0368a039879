import { Buffer } from "node:buffer";
import { isMemoryScarce, processClock } from "@quorumfs/platform";
import { shrinkWhenIdle } from "./idle-memory.js";
import { collectPromptly } from "./prompt-collection.js";

/** Small buffers are cut from slabs, and one cached key keeps its whole slab alive. Node.js would take 64 KiB. */
const slabBytes = 8 * 1024;

/** Keeps the memory of this thread small, for the rest of its life. */
export function conserveMemory(): void {
  Buffer.poolSize = slabBytes;
  if (isMemoryScarce) collectPromptly();
  shrinkWhenIdle(processClock());
}
