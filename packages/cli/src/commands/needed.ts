import type { Command } from "../command.js";

/** Scripts call these often, so each starts without the code of the others. */
const frequent = new Map<string, () => Promise<Command>>([
  ["backup", async () => (await import("./backup.js")).backup],
  ["cat", async () => (await import("./cat.js")).cat],
  ["cp", async () => (await import("./cp.js")).cp],
  ["diff", async () => (await import("./diff.js")).diff],
  ["du", async () => (await import("./du.js")).du],
  ["find", async () => (await import("./find.js")).find],
  ["get", async () => (await import("./get.js")).get],
  ["ls", async () => (await import("./ls.js")).ls],
  ["mv", async () => (await import("./mv.js")).mv],
  ["put", async () => (await import("./put.js")).put],
  ["rm", async () => (await import("./rm.js")).rm],
  ["stat", async () => (await import("./stat.js")).stat],
  ["sync", async () => (await import("./sync.js")).sync],
]);

/** The commands that it takes to parse and run this command line. */
export async function commandsFor([first = "", ...rest]: readonly string[]): Promise<readonly Command[]> {
  if (first === "--version" && rest.length === 0) return [];
  const load = frequent.get(first);
  return load ? [await load()] : (await import("./index.js")).commands;
}
