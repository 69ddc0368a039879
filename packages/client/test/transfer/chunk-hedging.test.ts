import { describe, expect, it } from "@jest/globals";
import { BulkPeer } from "../../src/routing/bulk-peer.js";
import { ChunkHedging } from "../../src/transfer/read/holders.js";

describe("chunk hedging", () => {
  const network = { connect: () => notAsked(), listen: () => notAsked() };
  const peerOf = (id: number) => new BulkPeer({ id, address: "a:1", identity: new Map(), network });

  it("hedges at the 95th percentile, but never later than the given limit", () => {
    const hedging = new ChunkHedging();
    for (let read = 0; read < 1000; read += 1) hedging.recordAnswer(peerOf(1), read % 100 < 94 ? 70 : 400, read);
    expect(hedging.delayMs(2000)).toBeGreaterThan(70);
    expect(hedging.delayMs(2000)).toBeLessThan(600);
    expect(hedging.delayMs(60)).toBe(60);
  });

  it("limits hedges when all reads are slow", () => {
    const hedging = new ChunkHedging();
    let seconds = 0;
    for (let read = 0; read < 1000; read += 1) {
      const isAsked = hedging.delayMs(2000) < 1000;
      if (isAsked) hedging.recordHedge();
      seconds += isAsked ? 1 : 0;
      hedging.recordAnswer(peerOf(1), 1000, read);
    }
    expect(seconds).toBeLessThanOrEqual(102);
  });

  it("a much slower replica is asked last until its latency is forgotten", () => {
    const hedging = new ChunkHedging();
    const [quick, slow] = [peerOf(1), peerOf(2)];
    hedging.recordAnswer(quick, 5, 0);
    hedging.recordLostRace(slow, 80, 0);
    expect([quick, slow].map((peer) => hedging.isSlow(peer, 5, 0))).toEqual([false, true]);
    expect(hedging.isSlow(slow, 5, 60_000)).toBe(false);
  });
});

function notAsked(): never {
  throw new Error("nobody connects");
}
