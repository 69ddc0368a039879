/** Reads and writes `/dev/fuse`. */
import { writev, writevSync } from "node:fs";
import type { Socket } from "node:net";
import { promisify } from "node:util";
import { type Log, noop, QuorumError } from "@quorumfs/core";
import { deviceSocket, isNodeError, markReturned } from "@quorumfs/platform";
import { requestBytesMax } from "../fuse/messages.js";
import type { Channel } from "../fuse/session.js";

// With more pending notifications than this, name invalidations are dropped, and the kernel's entries expire by timeout
// instead.
const notificationsMax = 200_000;
const writeInBackground = promisify(writev);

export class Device implements Channel {
  readonly #fd: number;
  readonly #log: Log;
  #socket: Socket | undefined;
  readonly #queues = { names: Promise.resolve(), pages: Promise.resolve() };
  #notificationCount = 0;
  #isOpen = true;

  /** Takes ownership of `fd`, a descriptor of `/dev/fuse` that has been mounted. */
  constructor(fd: number, log: Log) {
    this.#fd = fd;
    this.#log = log;
  }

  /**
   * Passes each request to `receive`, and resolves when the file system has been unmounted.
   *
   * Reads through a socket, which polls: `fs.read` would cost three times as much, and its blocked thread would keep
   * the process from exiting.
   */
  serve(receive: (request: Uint8Array) => void): Promise<void> {
    const buffer = Buffer.allocUnsafeSlow(requestBytesMax);
    const callback = (length: number): void => {
      receive(buffer.subarray(0, length));
      markReturned(buffer.buffer, 0, length);
    };
    const socket = deviceSocket(this.#fd, { buffer, callback });
    if (!socket) throw new QuorumError({ code: "internal", message: "cannot poll /dev/fuse" });
    this.#socket = socket;
    socket.on("error", (error) => {
      this.#isOpen = false;
      this.#logFailure(error);
    });
    socket.resume();
    return new Promise((resolve) => socket.on("close", () => resolve()));
  }

  send(parts: readonly Uint8Array[]): void {
    try {
      if (this.#isOpen) writevSync(this.#fd, parts);
    } catch (error) {
      this.#logFailure(error);
    }
  }

  /** Each queue sends one message at a time, so that it blocks at most one thread of the pool. */
  sendInBackground(queue: "names" | "pages", parts: readonly Uint8Array[]): Promise<void> {
    if (queue === "names" && this.#notificationCount >= notificationsMax) return Promise.resolve();
    this.#notificationCount += 1;
    this.#queues[queue] = this.#queues[queue]
      .then(() => (this.#isOpen && this.#socket ? writeInBackground(this.#fd, parts).then(noop) : undefined))
      .catch((error: unknown) => this.#logFailure(error))
      .finally(() => (this.#notificationCount -= 1));
    return this.#queues[queue];
  }

  #logFailure(error: unknown): void {
    // The kernel no longer knows the request or the inode, or the file system is unmounted.
    if (isNodeError(error) && (error.code === "ENOENT" || error.code === "ENODEV")) return;
    this.#log.warn("mount.device-failed", { error: String(error) });
  }

  /** Ends the connection; programs that still use the mount get `ENOTCONN`. */
  async close(): Promise<void> {
    // A pending notification may be blocked until we reply to a request, so keep replying until all are sent.
    await Promise.all(Object.values(this.#queues));
    this.#isOpen = false;
    this.#socket?.destroy();
  }
}
