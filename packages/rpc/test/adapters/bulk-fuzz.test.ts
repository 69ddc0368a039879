import { once } from "node:events";
import { Duplex } from "node:stream";
import { expect } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { pageBytes } from "@quorumfs/platform";
import { anyEdit, codeOf, edited, fuzz, fragmentsOf, position } from "@quorumfs/test-support/fuzz";
import * as fc from "fast-check";
import { FramedSocket, frameKinds } from "../../src/adapters/bulk/framed-socket.js";
import { bulkMessageBytesMax, headerBytesMax } from "../../src/adapters/limits.js";

const headerBytes = 7;
const kinds: readonly number[] = Object.values(frameKinds);

const frame = fc
  .record({
    kind: fc.constantFrom(...kinds),
    length: fc.oneof(fc.nat(20), fc.constantFrom(4096, 4097, 9000)),
    contentOffset: fc.nat(0xffff),
    edits: fc.oneof({ weight: 3, arbitrary: fc.constant([]) }, fc.array(anyEdit, { maxLength: 2 })),
  })
  .map(({ kind, length, contentOffset, edits }) => {
    const header = Buffer.alloc(headerBytes, kind);
    header.writeUInt32BE(length, 1);
    header.writeUInt16BE(contentOffset, 5);
    return Buffer.concat([edited(header, edits), Buffer.alloc(length, "content")]);
  });

/** What PROTOCOL.md says about these bytes, read in one piece. */
function oracle(bytes: Buffer) {
  const frames: string[] = [];
  for (let at = 0; at + headerBytes <= bytes.length;) {
    const [kind, length] = [bytes.readUInt8(at), bytes.readUInt32BE(at + 1)];
    const lengthMax = kind === frameKinds.message ? bulkMessageBytesMax : headerBytesMax;
    if (!kinds.includes(kind) || length > lengthMax) return { frames, outcome: "invalid_argument" };
    at += headerBytes + length;
    if (at <= bytes.length) frames.push(`${kind} ${bytes.toString("latin1", at - length, at)}`);
  }
  return { frames, outcome: "ended" };
}

fuzz("a bulk connection yields the frames before the first bad header, however it is split and paused", {
  input: fc.record({
    sent: fc.array(frame, { maxLength: 5 }),
    cuts: fc.array(position, { maxLength: 8 }),
    pauses: fc.array(fc.boolean(), { maxLength: 5 }),
  }),
  runs: 1500,
  outcomes: ["ended", "invalid_argument"],
  async run({ sent, cuts, pauses }) {
    const bytes = Buffer.concat(sent);
    const socket = new Duplex({ read() {} });
    const closed = once(socket, "close");
    const frames: string[] = [];
    let [cause, takenBytes] = [undefined as unknown, 0];
    const take = (length: number) => {
      takenBytes += length;
      return Buffer.allocUnsafe(length);
    };
    const framed = new FramedSocket(
      socket,
      { take },
      {
        acceptsFrame: () => true,
        onFrame(kind, body) {
          if (pauses[frames.push(`${kind} ${body.toString("latin1")}`) - 1]) framed.pause();
        },
        onClose: (thrown) => (cause = thrown),
      },
    );
    framed.start();
    for (const fragment of fragmentsOf(bytes, cuts)) socket.push(fragment);
    // Each turn ends one pause.
    for (let turn = 0; turn <= pauses.length + 1; turn += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      framed.resume();
    }
    socket.destroy();
    await closed;
    const outcome = cause === undefined ? "ended" : codeOf(cause, QuorumError);
    expect({ frames, outcome }).toEqual(oracle(bytes));
    // Only the last frame may claim more memory than has arrived.
    expect(takenBytes).toBeLessThanOrEqual(2 * bytes.length + bulkMessageBytesMax + pageBytes);
    return outcome;
  },
});
