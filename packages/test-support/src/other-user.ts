/** Another user of this machine, who has no key. Only root can start its processes. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { describeIf } from "./needs.js";

export const otherUser = 54_321;

export const describeWithOtherUser = describeIf(
  process.platform === "linux" && process.getuid?.() === 0,
  "root on Linux",
);

/** Runs a script as that user. It switches after its start, since Node.js itself may be closed to others. */
export function runAsOtherUser(script: string) {
  const switched = `process.setgroups([]); process.setgid(${otherUser}); process.setuid(${otherUser}); ${script}`;
  return spawn(process.execPath, ["-e", switched], { stdio: ["ignore", "pipe", "inherit"] });
}

/** Connections to the returned `address` reach the server as that user's. */
export async function connectAsOtherUser(server: string): Promise<{ readonly address: string } & Disposable> {
  const [host, port] = server.split(":");
  const child = runAsOtherUser(`
    const relay = net.createServer((client) => {
      const server = net.connect(${port}, "${host}");
      stream.pipeline(client, server, client, () => client.destroy());
    });
    relay.listen(0, "127.0.0.1", () => process.stdout.write(String(relay.address().port)));`);
  const [relayPort] = await once(child.stdout, "data");
  return { address: `127.0.0.1:${relayPort}`, [Symbol.dispose]: () => void child.kill() };
}
