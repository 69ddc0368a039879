/** Reads and writes `/dev/fuse`. */
import { writev, writevSync } from "node:fs";
import { Socket, type SocketConstructorOpts } from "node:net";
import { promisify } from "node:util";
import { type Log, noop, QuorumError } from "@quorumfs/core";
import { isNodeError } from "@quorumfs/platform";
import { requestBytesMax } from "../fuse/messages.js";
import type { Channel } from "../fuse/session.js";

interface PipeBinding {
  readonly Pipe: new (type: number) => { open(fd: number): number };
  readonly constants: { readonly SOCKET: number };
}

// If more pile up, the kernel's caches expire by time.
const noticesMax = 200_000;
const writeInBackground = promisify(writev);

export class Device implements Channel {
  readonly #fd: number;
  readonly #log: Log;
  #socket: Socket | undefined;
  readonly #notices = { names: Promise.resolve(), pages: Promise.resolve() };
  #noticeCount = 0;
  #isOpen = true;

  /** Takes over a descriptor that is mounted. */
  constructor(fd: number, log: Log) {
    this.#fd = fd;
    this.#log = log;
  }

  /**
   * Passes each request to `receive`, and resolves when the file system has been unmounted.
   *
   * `fs.read` would cost three times as much, and its blocked thread would keep the process from exiting. Sockets poll, but
   * refuse a device unless they are given the handle behind them.
   */
  serve(receive: (request: Uint8Array) => void): Promise<void> {
    const { Pipe, constants } = (process as unknown as { binding(name: string): PipeBinding }).binding("pipe_wrap");
    const handle = new Pipe(constants.SOCKET);
    if (handle.open(this.#fd) !== 0) throw new QuorumError({ code: "internal", message: "cannot poll /dev/fuse" });
    const buffer = Buffer.allocUnsafeSlow(requestBytesMax);
    const onread = { buffer, callback: (length: number) => void receive(buffer.subarray(0, length)) };
    const socket = new Socket({ handle, onread, readable: true, writable: false } as SocketConstructorOpts);
    this.#socket = socket;
    socket.on("error", (error) => {
      this.#isOpen = false;
      this.#failed(error);
    });
    socket.resume();
    return new Promise((resolve) => socket.on("close", () => resolve()));
  }

  send(parts: readonly Uint8Array[]): void {
    try {
      if (this.#isOpen) writevSync(this.#fd, parts);
    } catch (error) {
      this.#failed(error);
    }
  }

  /** One at a time, so that they block at most one thread of the pool for each queue. */
  sendInBackground(queue: "names" | "pages", parts: readonly Uint8Array[]): Promise<void> {
    if (queue === "names" && this.#noticeCount >= noticesMax) return Promise.resolve();
    this.#noticeCount += 1;
    this.#notices[queue] = this.#notices[queue]
      .then(() => (this.#isOpen && this.#socket ? writeInBackground(this.#fd, parts).then(noop) : undefined))
      .catch((error: unknown) => this.#failed(error))
      .finally(() => (this.#noticeCount -= 1));
    return this.#notices[queue];
  }

  #failed(error: unknown): void {
    // The kernel no longer knows the request or the inode, or the file system is unmounted.
    if (isNodeError(error) && (error.code === "ENOENT" || error.code === "ENODEV")) return;
    this.#log.warn("mount.device-failed", { error: String(error) });
  }

  /** Ends the connection; programs that still use the mount get `ENOTCONN`. */
  async close(): Promise<void> {
    // A notice may be waiting for one of our replies.
    await Promise.all(Object.values(this.#notices));
    this.#isOpen = false;
    this.#socket?.destroy();
  }
}
