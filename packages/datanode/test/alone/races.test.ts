import { describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { isSoak } from "../../../../scripts/test-suite.mjs";
import { startCluster } from "@quorumfs/local-cluster";

const clients = 32;
const files = isSoak ? 1_000 : 64;
/** The number of files in flight at once. That makes 256 requests, few enough that none is refused for overload. */
const batch = 8;

type Outcome = "won" | "lost" | "unknown";

async function race(contenders: readonly QuorumFs[], name: string): Promise<readonly Outcome[]> {
  const attempts = contenders.map(async (client, index): Promise<Outcome> => {
    try {
      await client.put(name, String(index), { ifAbsent: true });
      return "won";
    } catch (error) {
      const { code, message } = QuorumError.from(error);
      if (code === "precondition_failed") return "lost";
      // On an overloaded machine an attempt may hang, and an unknown outcome is then correct.
      if (code === "unknown_outcome") return "unknown";
      throw new Error(`${name}, client ${index}: ${code}: ${message}`);
    }
  });
  return Promise.all(attempts);
}

describe("races", () => {
  test(`exactly one of ${clients} clients wins the ifAbsent put of each of ${files} files`, async () => {
    await using cluster = await startCluster({ nodes: 3 });
    const contenders = await Promise.all(Array.from({ length: clients }, () => cluster.client()));
    const outcomes = new Map<string, readonly Outcome[]>();
    for (let first = 0; first < files; first += batch) {
      const names = Array.from({ length: Math.min(batch, files - first) }, (_, index) => `files/race-${first + index}`);
      await Promise.all(names.map(async (name) => outcomes.set(name, await race(contenders, name))));
    }
    const [reader] = contenders;
    let unknown = 0;
    for (const [name, ofFile] of outcomes) {
      const got = await reader?.get(name);
      const winner = Number(new TextDecoder().decode(got?.content));
      const claimed = ofFile.flatMap((outcome, index) => (outcome === "won" ? [index] : []));
      // The winner may have received `unknown_outcome`. Otherwise, it must be the only client whose put succeeded.
      expect([name, claimed]).toEqual([name, ofFile[winner] === "unknown" ? [] : [winner]]);
      unknown += ofFile.filter((outcome) => outcome === "unknown").length;
    }
    if (unknown > 0) console.log(`${unknown} of ${files * clients} outcomes were unknown`);
    expect(unknown).toBeLessThan((files * clients) / 100);
  }, 180_000);

  test("no update is lost when eight clients increment one file with ifVersion", async () => {
    await using cluster = await startCluster({ nodes: 3 });
    await (await cluster.client()).put("files/counter", "0");
    const increments = 25;
    const count = async (client: QuorumFs): Promise<void> => {
      for (let done = 0; done < increments;) {
        const { content, file } = await client.get("files/counter");
        const next = Number(new TextDecoder().decode(content)) + 1;
        try {
          await client.put("files/counter", String(next), { ifVersion: file.version });
          done += 1;
        } catch (error) {
          if (QuorumError.from(error).code !== "precondition_failed") throw error;
        }
      }
    };
    const contenders = await Promise.all(Array.from({ length: 8 }, () => cluster.client()));
    await Promise.all(contenders.map(count));
    const { content } = await (await cluster.client()).get("files/counter");
    expect(new TextDecoder().decode(content)).toBe(String(8 * increments));
  });
});
