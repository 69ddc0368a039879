import { expect, test } from "@jest/globals";
import { systemRandom } from "@quorumfs/platform";
import { freePorts } from "../src/index.js";

test("the clusters of two test workers never get the same port, although neither listens yet", async () => {
  const portsOf = async (worker: number): Promise<number[]> => {
    process.env["JEST_WORKER_ID"] = String(worker);
    const draw = () => freePorts({ host: "127.0.0.1", count: 2, random: systemRandom() });
    const ports = [];
    while (ports.length < 40) ports.push(await draw());
    return ports;
  };
  const [earlier, later] = [await portsOf(5), await portsOf(6)];
  expect(Math.max(...earlier) + 1).toBeLessThan(Math.min(...later));
});
