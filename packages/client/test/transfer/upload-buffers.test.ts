import { describe, expect, it } from "@jest/globals";
import { chunkBytesMax, QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { ChunkBuffer, type Straggler, UploadBuffers, uploadBytesMax } from "../../src/transfer/write/buffers.js";
import { Lifetime } from "../../src/transfer/lifetime.js";

const ended = new QuorumError({ code: "cancelled", message: "ended" });

describe("upload buffers", () => {
  const straggler = (buffers: UploadBuffers, buffer: ChunkBuffer, abandon: () => void): Straggler => ({
    buffer,
    storedWithinMs: 50,
    abandon: () => {
      abandon();
      buffers.giveBack(buffer);
    },
  });

  it("lends at most six chunks of memory, in order, counting small buffers by their size", async () => {
    const buffers = new UploadBuffers(new VirtualClock());
    const lifetime = new Lifetime();
    const taken: ChunkBuffer[] = [];
    for (let index = 0; index < 5; index += 1) taken.push(await buffers.take(lifetime));
    for (let index = 0; index < 4; index += 1) taken.push(await buffers.take(lifetime, 1_000_000));
    expect(buffers.takenBytes).toBe(uploadBytesMax);
    const order: string[] = [];
    const first = buffers.take(lifetime).then((buffer) => order.push(`first ${buffer.capacity}`));
    const second = buffers.take(lifetime, 1).then((buffer) => order.push(`second ${buffer.capacity}`));
    for (const buffer of taken.slice(5)) buffers.giveBack(buffer);
    await first;
    expect(order).toEqual([`first ${chunkBytesMax}`]);
    buffers.giveBack(taken[0] ?? new ChunkBuffer(1));
    await second;
    expect(order[1]).toBe("second 262144");
    expect(buffers.takenBytes).toBeLessThanOrEqual(uploadBytesMax);
  });

  it("a cancelled request for a buffer leaves it to the other waiters", async () => {
    const buffers = new UploadBuffers(new VirtualClock());
    const [lifetime, other] = [new Lifetime(), new Lifetime()];
    const taken: ChunkBuffer[] = [];
    for (let index = 0; index < 6; index += 1) taken.push(await buffers.take(lifetime));
    const waiting = buffers.take(other);
    const next = buffers.take(lifetime, 1);
    other.end(ended);
    await expect(waiting).rejects.toBe(ended);
    buffers.giveBack(taken[0] ?? new ChunkBuffer(1));
    expect((await next).capacity).toBe(262_144);
  });

  it("reports memory pressure only once a slow replica has taken twice as long as the others", async () => {
    const clock = new VirtualClock();
    const buffers = new UploadBuffers(clock);
    for (let index = 0; index < 3; index += 1) {
      buffers.addStraggler(straggler(buffers, await buffers.take(new Lifetime()), () => undefined));
    }
    await clock.advance(49);
    expect(buffers.isUnderPressure).toBe(false);
    await clock.advance(1);
    expect(buffers.isUnderPressure).toBe(true);
  });

  it("frees buffers held by slow replicas for waiting callers, newest first, down to three chunks", async () => {
    const clock = new VirtualClock();
    const buffers = new UploadBuffers(clock);
    const lifetime = new Lifetime();
    const abandon: number[] = [];
    for (let index = 0; index < 6; index += 1) {
      const buffer = await buffers.take(lifetime);
      buffers.addStraggler(straggler(buffers, buffer, () => abandon.push(index)));
    }
    await clock.advance(1000);
    expect(abandon).toEqual([]);
    await clock.settle(buffers.take(lifetime));
    expect(abandon).toEqual([5]);
    await clock.settle(Promise.all([buffers.take(lifetime), buffers.take(lifetime)]));
    expect(abandon).toEqual([5, 4, 3]);
    const waiting = buffers.take(lifetime);
    waiting.catch(() => undefined);
    await clock.advance(10_000);
    expect(abandon).toEqual([5, 4, 3]);
    lifetime.end(ended);
  });
});
