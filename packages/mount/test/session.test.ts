/** The bytes that go to the kernel. Offsets and sizes are those of `linux/fuse.h`. */
import { PassThrough } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { describe, expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { opcodes, struct } from "../src/fuse/messages.js";
import { FuseSession } from "../src/fuse/session.js";

const file = { version: 1, size: 5, modifiedAt: new Date(0), attributes: { mode: "100640", mtime: "12.5" } };

function start() {
  const clock = new VirtualClock();
  const waiting = new Map();
  const feed = new PassThrough({ objectMode: true });
  const expiredNames = [];
  const session = new FuseSession({
    cluster: {
      buckets: { canEncrypt: () => false },
      watch: () => ({ batches: () => feed }),
      stat: (name, { signal }) =>
        new Promise((resolve, reject) => {
          if (name === "files/f") resolve({ file });
          signal.addEventListener("abort", () => reject(new QuorumError({ code: "cancelled", message: "cancelled" })));
        }),
    },
    channel: {
      sendInBackground: (_queue, parts) => expiredNames.push(String(parts.at(-1))),
      send(parts) {
        const reply = Buffer.concat(parts);
        expect(reply.readUInt32LE(0)).toBe(reply.length);
        waiting.get(reply.readBigUInt64LE(8))?.({ error: -reply.readInt32LE(4) || 0, body: reply.subarray(16) });
      },
    },
    bucket: "files",
    prefix: "",
    owner: { uid: 7, gid: 8 },
    log: silentLog,
    clock,
  });
  const send = (opcode, body, inode = 1n) =>
    new Promise((resolve) => {
      const unique = BigInt(waiting.size + 1);
      waiting.set(unique, resolve);
      session.receive(Buffer.concat([struct(40 + body.length, opcode, unique, inode, 7, 8, 9, 0), Buffer.from(body)]));
    });
  const report = (changes) => {
    feed.write({ changes, caughtUp: true });
    return setImmediate();
  };
  return { clock, send, report, expiredNames };
}

describe("a FUSE session", () => {
  test("INIT asks the kernel for lock requests", async () => {
    const { body } = await start().send(opcodes.init, struct(7, 40, 131_072, -1));
    expect([body.length, body.readUInt32LE(0), body.readUInt32LE(12) & 0x402]).toEqual([64, 7, 0x402]);
  });

  test.each([
    [37, 1, []],
    [38, 60, ["f\0"]],
  ])("a kernel with protocol 7.%i caches names for %i s, and is told to expire %j", async (minor, seconds, names) => {
    const { send, report, expiredNames } = start();
    await send(opcodes.init, struct(7, minor, 131_072, -1));
    await report([]);
    const { body } = await send(opcodes.lookup, "f\0");
    await report([{ ...file, path: "f", version: 2 }]);
    expect([body.readUInt32LE(16), expiredNames]).toEqual([seconds, names]);
  });

  test("a lookup returns the file's attributes, and the inode is gone once it is forgotten", async () => {
    const { send } = start();
    const { body } = await send(opcodes.lookup, "f\0");
    const [size, mtime, mtimeNs, mode, uid, gid] = [48, 72, 92, 100, 108, 112].map((at) => body.readUInt32LE(at));
    expect([body.length, size, mtime, mtimeNs, mode, uid, gid]).toEqual([128, 5, 12, 5e8, 0o100640, 7, 8]);
    const inode = body.readBigUInt64LE(0);
    expect((await send(opcodes.getattr, struct(0n, 0n), inode)).body).toHaveLength(104);
    void send(opcodes.forget, struct(1n), inode);
    expect((await send(opcodes.getattr, struct(0n, 0n), inode)).error).toBe(116);
  });

  test.each([
    ["a hard link", opcodes.link, "\0".repeat(9), 1],
    ["a named pipe", opcodes.mknod, Buffer.concat([struct(0o10644, 0, 0n), Buffer.from("p\0")]), 1],
    ["a lock", opcodes.setlk, struct(1n, 0n, 0n, 0n, 1, 0, 0n), 37],
    ["an exchange of names", opcodes.rename2, Buffer.concat([struct(1n, 2, 0), Buffer.from("a\0b\0")]), 22],
    ["a name that is not UTF-8", opcodes.lookup, [0xff, 0], 84],
    ["a name without an end", opcodes.unlink, "ff", 22],
    ["an unknown request", 4000, "", 38],
  ])("refuses %s", async (_what, opcode, body, errno) => {
    expect((await start().send(opcode, body)).error).toBe(errno);
  });

  test("a signal interrupts a call only after the call has stalled", async () => {
    const { clock, send } = start();
    const startedMs = clock.nowMs();
    const lookup = send(opcodes.lookup, "slow\0");
    void send(opcodes.interrupt, struct(1n));
    expect((await clock.settle(lookup)).error).toBe(4);
    expect(clock.nowMs() - startedMs).toBeGreaterThanOrEqual(3000);
  });
});
