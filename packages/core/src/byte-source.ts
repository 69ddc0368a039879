/** Takes the next bytes of a file. Their memory is reused once it has returned or resolved, so copy what you keep. */
export type ByteSink = (bytes: Uint8Array) => void | Promise<void>;

/** Content that pushes its bytes, which costs less than iterating over them. The result of `read` is one. */
export interface ByteSource {
  /**
   * Called once. Passes the bytes to `sink` in order, and resolves after the last. If `sink` returns a promise, the
   * source must wait for it. If `sink` throws or rejects, the source must stop and reject.
   */
  writeTo(sink: ByteSink): Promise<void>;
  /**
   * For gateways, which hash on other threads: an upload of a known size may call this before `writeTo`. The result
   * then gets all bytes again, in order, in the client's shared memory, by the time that `sink` has taken the last. The
   * client does not wait for its promises, but keeps the memory unchanged until they have settled.
   */
  inspectChunks?(): ByteSink;
}
