/** Our tests set this. It lacks the prefix of settings, so that a server passes it on to its children. */
const isOverwriting = process.env["OVERWRITE_RETURNED_QUORUMFS_BUFFERS"] === "1";

/**
 * To be called for memory that will be used again. In tests, this overwrites it. Code that still reads it then fails
 * each time, and not only when its next user happens to be quick.
 */
export function markReturned(memory: ArrayBufferLike, start = 0, length = memory.byteLength): void {
  // Memory that has moved to another thread is empty.
  if (isOverwriting && length > 0) Buffer.from(memory, start, length).fill("returned ");
}
