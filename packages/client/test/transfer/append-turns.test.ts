import { describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { QueueLimit } from "../../src/operation/queue-limit.js";
import { AppendTurns } from "../../src/transfer/write/append.js";
import { Lifetime } from "../../src/transfer/lifetime.js";

const ended = new QuorumError({ code: "cancelled", message: "ended" });

describe("append turns", () => {
  it("keeps queued appends in order when one is cancelled", async () => {
    const turns = new AppendTurns(new QueueLimit());
    const order: number[] = [];
    let release: () => void = () => undefined;
    const first = turns.run("x", new Lifetime(), async () => {
      order.push(1);
      await new Promise<void>((resolve) => (release = resolve));
      order.push(2);
    });
    const impatient = new Lifetime();
    const second = turns.run("x", impatient, async () => void order.push(3));
    const third = turns.run("x", new Lifetime(), async () => void order.push(4));
    await turns.run("y", new Lifetime(), async () => void order.push(5));
    impatient.end(ended);
    await expect(second).rejects.toBe(ended);
    await new Promise((resolve) => setImmediate(resolve));
    expect(order).toEqual([1, 5]);
    release();
    await Promise.all([first, third]);
    expect(order).toEqual([1, 5, 2, 4]);
  });
});
