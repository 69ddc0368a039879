/**
 * All that we use of Node.js and V8 beyond their stable interfaces. `test/processes/node-internals.test.ts` tries each item on
 * the tests' Node.js and on the lowest that we support, and fails if another file uses such things.
 *
 * Two items are tested there but cannot be here:
 *
 * - The options with which servers start: `serverRuntime` and `frugalRuntime` in installation.ts.
 * - That V8 aligns certain buffers to pages: `alignedBuffer` in buffer-pool.ts.
 *
 * The image also relies on the folders of Node.js's compile cache (deploy/docker/bytecode.cjs), which its own test checks.
 * For `quorumfs`, compile-cache.ts sets `--no-lazy`; cli/test/processes/start-cost.test.ts checks that.
 */
import type * as Ffi from "node:ffi";
import { existsSync, readdirSync } from "node:fs";
import { type OnReadOpts, type Server, Socket, type SocketConstructorOpts } from "node:net";
import { bulkFragmentBytesMax, noop } from "@quorumfs/core";
import { markReturned } from "./returned-bytes.js";

/** The flags that V8 still reads after its start. */
type V8Flag =
  | `--heap-growing-percent=${number}`
  | `--retain-maps-for-n-gc=${number}`
  | `--semi-space-growth-factor=${number}`
  | "--no-concurrent-array-buffer-sweeping"
  | "--expose-gc";

/** Holds for all threads. From then on, V8 rejects bytecode that was cached with other flags, so load code first. */
export function setV8Flag(flag: V8Flag): void {
  process.getBuiltinModule("node:v8").setFlagsFromString(flag);
}

type Collect = (options?: { readonly type: "minor" }) => void;

/** V8's `gc`, without a flag on the command line. */
export function garbageCollector(): Collect {
  setV8Flag("--expose-gc");
  return process.getBuiltinModule("node:vm").runInNewContext("gc") as Collect;
}

/** Unlike `gc()`, this also unmaps the heap's free pages. It needs `process.features.inspector`, but opens no port. */
export async function compactHeap(): Promise<void> {
  const session = new (process.getBuiltinModule("node:inspector/promises").Session)();
  session.connect();
  try {
    await session.post("HeapProfiler.collectGarbage");
  } finally {
    // V8 holds a lock while it answers, which disconnecting needs too.
    setImmediate(() => session.disconnect());
  }
}

/**
 * Call it just before starting a process that runs for long. A socket that moves to a thread is copied with `dup`, and
 * so loses close-on-exec. The child would inherit it, and the client would never see its connection close. On macOS, a
 * child gets only the descriptors that are named for it.
 */
export function keepDescriptorsFromChildren(): void {
  const fcntl = linuxLibc()?.fcntl;
  if (!fcntl || !existsSync("/proc/self/fd")) return;
  const [setFlags, closeOnExec] = [2, 1];
  for (const fd of readdirSync("/proc/self/fd").map(Number)) if (fd > 2) fcntl(fd, setFlags, closeOnExec);
}

/**
 * Whether the kernel confirms that no process has this file open or mapped for writing. It grants a read lease only
 * then. Only Linux has leases, and only for the file's owner and for root.
 *
 * @param fd opened only for reading
 */
export function isProvenWithoutWriters(fd: number): boolean {
  const fcntl = linuxLibc()?.fcntl;
  const [setSignal, setLease, forReading, release, sigurg] = [10, 1024, 0, 2, 23];
  // A writer that arrives before the release would otherwise end this process with SIGIO.
  if (fcntl?.(fd, setSignal, sigurg) !== 0 || fcntl(fd, setLease, forReading) !== 0) return false;
  fcntl(fd, setLease, release);
  return true;
}

/**
 * Blocks until a `write` to this file that is under way has ended. Linux holds the inode's lock during a write, and takes
 * it to remove an extended attribute, before it checks the rights or the name. No attribute can have this name, so the
 * call fails and changes nothing. It does not wait on a read-only mount, nor for asynchronous I/O.
 */
export function waitForWrite(fd: number): void {
  linuxLibc()?.fremovexattr(fd, "no-such-namespace.quorumfs");
}

/**
 * Takes a connection that waits in a server's queue. Node.js itself takes only one in each turn of the event loop. The
 * server neither counts the socket, nor applies its options to it.
 *
 * @returns undefined if there is none, and on other systems than Linux
 */
export function acceptWaiting(server: Server): Socket | undefined {
  const [nonBlocking, closeOnExec] = [0x800, 0x80000];
  const fd = linuxLibc()?.accept4(descriptorOf(server), null, null, nonBlocking | closeOnExec) ?? -1;
  return fd < 0 ? undefined : new Socket({ fd, readable: true, writable: true });
}

interface Libc {
  readonly accept4: (fd: number, address: null, length: null, flags: number) => number;
  readonly fcntl: (fd: number, command: number, argument: number) => number;
  readonly fremovexattr: (fd: number, name: string) => number;
}

/** The library stays loaded for the life of the process. */
let libc: { readonly functions: Libc } | undefined;

function linuxLibc(): Libc | undefined {
  if (process.platform !== "linux") return undefined;
  libc ??= loadFfi()?.dlopen(null, {
    accept4: { arguments: ["i32", "pointer", "pointer", "i32"], return: "i32" },
    fcntl: { arguments: ["i32", "i32", "i32"], return: "i32" },
    fremovexattr: { arguments: ["i32", "string"], return: "i32" },
  });
  return libc?.functions;
}

/** Without the warning that it is experimental, which would be a plain line in a JSON log. */
function loadFfi(): typeof Ffi | undefined {
  // oxlint-disable-next-line typescript/unbound-method -- it is only put back
  const { emitWarning } = process;
  process.emitWarning = noop;
  try {
    return process.getBuiltinModule("node:ffi");
  } finally {
    process.emitWarning = emitWarning;
  }
}

/**
 * Gives an accepted socket the option `onread`, which Node.js offers only in `net.connect`, by setting the same private fields.
 *
 * @returns false, and changes nothing, if the socket lacks them
 */
export function setOnRead(
  socket: Socket,
  onread: { readonly buffer: () => Uint8Array; readonly callback: (bytes: number) => void },
): boolean {
  const symbols = Object.getOwnPropertySymbols(socket);
  const [buffer, callback, generator] = ["kBuffer", "kBufferCb", "kBufferGen"].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  const handle: unknown = Reflect.get(socket, "_handle");
  if (socket.destroyed || !buffer || !callback || !generator || !supportsUserBuffer(handle)) return false;
  const first = onread.buffer();
  Object.assign(socket, { [buffer]: first, [callback]: onread.callback, [generator]: onread.buffer });
  handle.useUserBuffer(first);
  return true;
}

function supportsUserBuffer(handle: unknown): handle is { useUserBuffer(buffer: Uint8Array): void } {
  return typeof handle === "object" && handle !== null && "useUserBuffer" in handle;
}

let lentBuffer: Buffer | undefined;

/**
 * Options for an HTTP agent, whose sockets then read into one large buffer. The parser copies a body out of it at once.
 * By itself, Node.js allocates 64 KiB for each read, and so many fragments cost more than the bytes in them.
 */
export function lendingReads(): { readonly onread: OnReadOpts } {
  const buffer = (lentBuffer ??= Buffer.allocUnsafeSlow(bulkFragmentBytesMax));
  function callback(this: Socket, bytes: number): boolean {
    this.emit("data", buffer.subarray(0, bytes));
    markReturned(buffer.buffer, 0, bytes);
    return true;
  }
  return { onread: { buffer, callback } };
}

/** The number of a socket's file descriptor. Negative if the socket is closed, and on Windows. */
export function descriptorOf(socket: Socket | Server): number {
  const handle = Reflect.get(socket, "_handle") as { readonly fd?: number } | null;
  return handle?.fd ?? -1;
}

interface PipeBinding {
  readonly Pipe: new (type: number) => { open(fd: number): number };
  readonly constants: { readonly SOCKET: number };
}

/**
 * A socket that polls and reads a device. `net.Socket` rejects the descriptor of one, so it gets a pipe's handle instead.
 *
 * @returns undefined if the handle cannot take the descriptor
 */
export function deviceSocket(
  fd: number,
  onread: { readonly buffer: Uint8Array; readonly callback: (bytes: number) => void },
): Socket | undefined {
  const { Pipe, constants } = (process as unknown as { binding(name: string): PipeBinding }).binding("pipe_wrap");
  const handle = new Pipe(constants.SOCKET);
  if (handle.open(fd) !== 0) return undefined;
  return new Socket({ handle, onread, readable: true, writable: false } as unknown as SocketConstructorOpts);
}
