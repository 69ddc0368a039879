import { PassThrough } from "node:stream";
import { expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { anyEdit, edited, fuzz } from "@quorumfs/test-support/fuzz";
import * as fc from "fast-check";
import { errnos } from "../src/errno.js";
import { opcodes, readBytesMax, struct } from "../src/fuse/messages.js";
import { FuseSession } from "../src/fuse/session.js";

const [root, inode, handle] = [1n, 2n, 1n];
const named = (head: Buffer, ...names: string[]) =>
  Buffer.concat([head, ...names.map((name) => Buffer.from(`${name}\0`))]);
const nothing = struct();
const lock = struct(handle, 9n, 0n, 99n, 1, 9, 0n);

/** A valid request of each kind: its inode and its body. */
const samples: Record<keyof typeof opcodes, readonly [bigint, Buffer]> = {
  init: [0n, struct(7, 40, 131_072, -1)],
  lookup: [root, named(nothing, "f")],
  forget: [inode, struct(1n)],
  batchForget: [0n, struct(1, 0, inode, 1n)],
  interrupt: [0n, struct(1n)],
  statfs: [root, nothing],
  getattr: [inode, struct(0n, 0n)],
  setattr: [inode, struct(0x6f, 0, handle, 3n, 0n, 0n, 12n, 0n, 0, 5, 0, 0o600, 0, 7, 8, 0)],
  readlink: [inode, nothing],
  symlink: [root, named(nothing, "link", "f")],
  mknod: [root, named(struct(0o100644, 0, 0n), "new")],
  mkdir: [root, named(struct(0o755, 0), "new")],
  unlink: [root, named(nothing, "f")],
  rmdir: [root, named(nothing, "d")],
  rename: [root, named(struct(root), "f", "g")],
  rename2: [root, named(struct(root, 1, 0), "f", "g")],
  link: [root, named(struct(inode), "g")],
  create: [root, named(struct(2, 0o644, 0, 0), "new")],
  open: [inode, struct(2, 0)],
  read: [inode, struct(handle, 0n, 4096, 0, 0n, 0n)],
  write: [inode, Buffer.concat([struct(handle, 0n, 5, 0, 0n, 2, 0), Buffer.from("hello")])],
  flush: [inode, struct(handle, 0n, 9n)],
  fsync: [inode, struct(handle, 0n)],
  release: [inode, struct(handle, 0n, 9n)],
  getlk: [inode, lock],
  setlk: [inode, lock],
  setlkw: [inode, lock],
  opendir: [root, struct(0n)],
  readdirplus: [root, struct(handle, 0n, 4096, 0, 0n, 0n)],
  releasedir: [root, struct(handle, 0n, 0n)],
  fsyncdir: [root, struct(handle, 0n)],
  setxattr: [inode, Buffer.concat([named(struct(2, 0), "user.a"), Buffer.from("ab")])],
  getxattr: [inode, named(struct(99, 0), "user.a")],
  listxattr: [inode, struct(99, 0)],
  removexattr: [inode, named(nothing, "user.a")],
};

function request(kind: string, unique: bigint): Buffer {
  const [target, body] = samples[kind];
  return Buffer.concat([struct(40 + body.length, opcodes[kind], unique, target, 7, 8, 9, 0), body]);
}

/** A mount of a cluster that has one huge file, `f`, and refuses every change once it is made. */
function start() {
  const file = { name: "files/f", path: "f", version: 1, size: 2 ** 40, modifiedAt: new Date(0), attributes: {} };
  const refusal = (code) => Promise.reject(new QuorumError({ code, message: code }));
  const read = async ({ length }) => {
    expect(length).toBeLessThanOrEqual(readBytesMax);
    return new Uint8Array(length);
  };
  const close = () => {};
  const find = (name) =>
    name === "files/f" ? Promise.resolve({ file, read, close, [Symbol.dispose]: close }) : refusal("not_found");
  const cluster = { watch: () => ({ batches: () => new PassThrough() }), stat: find, open: find, list: () => [] };
  cluster.checkPut = async () => {};
  const replies: Buffer[] = [];
  /** Failures that neither the request nor the cluster explains. */
  const bugs: unknown[] = [];
  const session = new FuseSession({
    cluster: new Proxy(
      { ...cluster, buckets: { encryptionOf() {}, canEncrypt: () => false } },
      { get: (all, method) => all[method] ?? (() => refusal("permission_denied")) },
    ),
    channel: { send: (parts) => replies.push(Buffer.concat(parts)), sendInBackground: async () => {} },
    scratch: { create: () => ({ write() {}, read() {}, truncate() {}, close() {} }), keep: async () => "" },
    scratchBytesMax: 2 ** 20,
    processes: { nameOf: () => "", staysOpen: () => false },
    localLocks: true,
    bucket: "files",
    prefix: "",
    owner: { uid: 7, gid: 8 },
    log: { ...silentLog, warn: (_event, fields) => fields.errno === "EIO" && bugs.push(fields) },
    clock: new VirtualClock(),
  });
  /** @returns the replies, without notifications */
  const send = async (bytes: Buffer) => {
    session.receive(bytes);
    await new Promise((resolve) => setImmediate(resolve));
    return replies.splice(0).filter((reply) => reply.readBigUInt64LE(8) !== 0n);
  };
  return { send, bugs };
}

test("a read of more than the kernel ever asks for gets EINVAL", async () => {
  const { send } = start();
  for (const first of ["init", "lookup", "open"]) await send(request(first, 1n));
  const errnoOfRead = async (size: number) => {
    const bytes = request("read", 2n);
    bytes.writeUInt32LE(size, 40 + 16);
    return Math.abs((await send(bytes))[0].readInt32LE(4));
  };
  expect(await errnoOfRead(readBytesMax)).toBe(0);
  expect(await errnoOfRead(readBytesMax + 1)).toBe(errnos.EINVAL);
});

const unanswered = [opcodes.forget, opcodes.batchForget, opcodes.interrupt];

fuzz("each FUSE request gets one reply of bounded size, with an errno if the request is malformed", {
  input: fc.record({
    kind: fc.noBias(fc.constantFrom(...Object.keys(samples))),
    edits: fc.array(anyEdit, { maxLength: 3 }),
    /** Most changes of the header end the request early. */
    keepsHeader: fc.constantFrom(true, true, true, false),
  }),
  runs: 300,
  outcomes: ["done", "EINVAL", "another errno", "no reply"],
  async run({ kind, edits, keepsHeader }) {
    const { send, bugs } = start();
    for (const first of ["init", "lookup", "open", "opendir"]) {
      expect((await send(request(first, 1n)))[0]?.readInt32LE(4)).toBe(0);
    }
    const valid = request(kind, 0x0101_0101_0101n);
    const kept = keepsHeader ? 40 : 0;
    const bytes = Buffer.concat([valid.subarray(0, kept), edited(valid.subarray(kept), edits)]);
    const replies = await send(bytes);
    expect(bugs).toEqual([]);
    // Without a header, there is no number to reply to.
    const needsReply =
      bytes.length >= 40 && !unanswered.includes(bytes.readUInt32LE(4)) && bytes.readBigUInt64LE(8) !== 0n;
    expect(replies).toHaveLength(Number(needsReply));
    const [reply] = replies;
    if (!reply) return "no reply";
    expect([reply.readUInt32LE(0), reply.readBigUInt64LE(8)]).toEqual([reply.length, bytes.readBigUInt64LE(8)]);
    expect(reply.length).toBeLessThanOrEqual(16 + readBytesMax);
    const errno = -reply.readInt32LE(4);
    if (errno === 0) return "done";
    expect(Object.values(errnos)).toContain(errno);
    return errno === errnos.EINVAL ? "EINVAL" : "another errno";
  },
});
