/**
 * Answers the kernel's requests, many at a time, and handles interrupts. We speak FUSE's protocol ourselves, because
 * libfuse would need a native addon, built for each platform.
 */
import { type CancelTimer, QuorumError } from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import { errnoOf, errnos, SystemError } from "../errno.js";
import { FileSystem, type FileSystemOptions } from "../file-system.js";
import type { Caller } from "../open-files.js";
import {
  expireAttributesNotification,
  expireNameNotification,
  expirePagesNotification,
  knowsExpireOnly,
  message,
  opcodes,
  Request,
  requestHeaderBytes,
  storePagesNotification,
} from "./messages.js";
import { type Operation, operationsOf } from "./operations.js";

/** Sends replies and notifications to the kernel. */
export interface Channel {
  send(parts: readonly Uint8Array[]): void;
  /**
   * Sends a notification on which the kernel may block until we have answered another request. A write waits for its
   * page notification, and a name notification can wait for a write, so a shared queue could deadlock. Never fails.
   */
  sendInBackground(queue: "names" | "pages", parts: readonly Uint8Array[]): Promise<void>;
}

export interface FuseSessionOptions extends Omit<FileSystemOptions, "kernel"> {
  readonly channel: Channel;
  /** Lets `flock` and `fcntl` lock among the processes of this machine. Otherwise they fail. */
  readonly localLocks: boolean;
  /** The kernel refuses all changes. Shared locks are then granted without `localLocks`. */
  readonly isReadOnly: boolean;
  /** Called when the kernel has our answer to its first request. */
  readonly onInitialized?: () => void;
}

// The kernel reports every signal, even a timer's, and few programs expect EINTR from a file. So a call is interrupted
// only once it has made no progress for this long.
const stalledMs = 3000;

class PendingCall implements Caller {
  readonly uid: number;
  readonly gid: number;
  readonly pid: number;
  readonly onProgress: () => void;
  /** How long the call must have stalled before a signal ends it. Programs expect that to end a wait for a lock. */
  readonly patienceMs: number;
  progressedAtMs: number;
  cancelTimer: CancelTimer | undefined;
  readonly #controller = new AbortController();

  constructor({ uid, gid, pid, opcode }: Request, { clock }: FuseSessionOptions) {
    this.uid = uid;
    this.gid = gid;
    this.pid = pid;
    this.patienceMs = opcode === opcodes.setlkw ? 0 : stalledMs;
    this.progressedAtMs = clock.nowMs();
    this.onProgress = () => (this.progressedAtMs = clock.nowMs());
  }

  /** A getter, because Node.js creates the signal lazily and most calls never need it. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  abort(): void {
    this.#controller.abort();
  }
}

export class FuseSession {
  readonly #options: FuseSessionOptions;
  readonly #fs: FileSystem;
  readonly #operations = new Map<number, { readonly name: string; readonly run: Operation }>();
  readonly #pending = new Map<bigint, PendingCall>();
  #canExpireNames = false;
  #isClosed = false;

  constructor(options: FuseSessionOptions) {
    const { channel } = options;
    this.#options = options;
    this.#fs = new FileSystem({
      ...options,
      kernel: {
        expireAttributes: (id) => channel.send(expireAttributesNotification(id)),
        storePages: (id, content) => channel.send(storePagesNotification(id, content)),
        expirePages: (id, offset) => channel.sendInBackground("pages", expirePagesNotification(id, offset)),
        expireName: (directory, name, { evict }) => {
          // An older kernel would evict the name, and programs in that directory would lose their working directory.
          if (!evict && !this.#canExpireNames) return;
          void channel.sendInBackground("names", expireNameNotification(directory, name, evict));
        },
      },
    });
    const operations: Partial<Record<string, Operation>> = operationsOf(this.#fs, {
      localLocks: options.localLocks,
      isReadOnly: options.isReadOnly,
      canExpireNames: () => this.#canExpireNames,
    });
    for (const [name, opcode] of Object.entries(opcodes)) {
      const run = operations[name];
      if (run) this.#operations.set(opcode, { name, run });
    }
  }

  /** Handles one request. The caller may reuse `bytes` afterwards. */
  receive(bytes: Uint8Array): void {
    if (bytes.length < requestHeaderBytes) return this.#options.log.warn("mount.failed", { errno: "EINVAL" });
    // Node.js serves small buffers from a pool of its own.
    const copy =
      bytes.length < Buffer.poolSize / 2 ? Buffer.allocUnsafe(bytes.length) : plainBuffers.take(bytes.length);
    copy.set(bytes);
    const request = new Request(copy);
    try {
      this.#dispatch(request);
    } catch (thrown) {
      // The kernel expects no reply to the requests that can fail here.
      if (!(thrown instanceof SystemError)) throw thrown;
      this.#options.log.warn("mount.failed", { errno: thrown.code });
    }
  }

  #dispatch(request: Request): void {
    const { inodes } = this.#fs;
    switch (request.opcode) {
      case opcodes.init:
        this.#canExpireNames = knowsExpireOnly(request);
        return void this.#answer(request).then(this.#options.onInitialized);
      case opcodes.forget:
        return inodes.forget(request.inode, request.u64(0));
      case opcodes.batchForget:
        for (let at = 8; at < request.body.length; at += 16) inodes.forget(request.u64(at), request.u64(at + 8));
        return;
      case opcodes.interrupt:
        return this.#interrupt(request.bigU64(0));
      default:
        // Reuse the buffer only after a success: after a failure, an abandoned transfer may still be reading it.
        void this.#answer(request).then((succeeded) => succeeded && plainBuffers.giveBack(request.body));
    }
  }

  async #answer(request: Request): Promise<boolean> {
    const { channel, log } = this.#options;
    const { unique, opcode } = request;
    const operation = this.#operations.get(opcode);
    const call = new PendingCall(request, this.#options);
    this.#pending.set(unique, call);
    try {
      if (!operation) throw new SystemError("ENOSYS");
      if (this.#isClosed) throw new SystemError("EIO");
      const reply = (await operation.run(request, call)) ?? [];
      channel.send(message(unique, 0, reply instanceof Uint8Array ? [reply] : reply));
      if (opcode === opcodes.read && reply instanceof Uint8Array) plainBuffers.giveBack(reply);
      return true;
    } catch (thrown) {
      const errno = errnoOf(thrown);
      if (!(thrown instanceof SystemError) && !["ENOENT", "EEXIST", "EINTR"].includes(errno)) {
        log.warn("mount.failed", { operation: operation?.name, errno, error: QuorumError.from(thrown).message });
      }
      channel.send(message(unique, -errnos[errno]));
      return false;
    } finally {
      call.cancelTimer?.();
      this.#pending.delete(unique);
    }
  }

  #interrupt(unique: bigint): void {
    const { clock } = this.#options;
    const call = this.#pending.get(unique);
    if (!call) return;
    const leftMs = call.progressedAtMs + call.patienceMs - clock.nowMs();
    if (leftMs <= 0) call.abort();
    else call.cancelTimer = clock.after(leftMs, () => this.#interrupt(unique));
  }

  /** Fails all calls from now on, and saves the files that are still open. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const call of this.#pending.values()) call.abort();
    await this.#fs.close();
  }
}
