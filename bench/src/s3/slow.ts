/** What slow S3 clients cost a gateway, and a fast client beside them. */
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { checkRoom } from "../disk-room.js";
import { PeakMemory } from "../large/peak-memory.js";
import { describeMachine } from "../machine.js";
import { writeResults } from "../results-file.js";
import { TaskProcess } from "../task-process.js";
import { S3Client } from "./client.js";
import { isInNamespace, rerunInNamespace } from "./namespace.js";
import type { SlowOutcome, SlowTask } from "./slow-clients.js";
import { startStore } from "./stores.js";

const usage = `npm run bench -- slow [options]

Times a fast S3 client alone, and then beside slow uploads and downloads, of which every fourth pauses.
Exits with 1 if a transfer fails, or the gateway needs 512 MiB or more. Needs Linux, unshare and ip.

  --clients N      slow uploads, and as many slow downloads (default 1000)
  --rate N         KB a second that each of them moves (default 20)
  --seconds N      how long they stay slow (default 40)
  --directory DIR  where the data goes meanwhile (default: the system's temporary directory)
  --profile DIR    write CPU profiles of the servers there
  --name NAME      write bench/results/NAME.json (default: slow)
`;

const mebibyte = 2 ** 20;
const memoryBytesMax = 512 * mebibyte;
/**
 * Over loopback, the kernel would buffer 4 MiB for each slow reader, which it does not over a slow link. That would
 * hide the readers from the gateway, and use up the machine's memory for TCP.
 */
const socketBytesMax = mebibyte / 2;
const contents = { "200 KB": randomBytes(200_000), "8 MiB": randomBytes(8 * mebibyte) };

export async function benchSlow(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      clients: { type: "string", default: "1000" },
      rate: { type: "string", default: "20" },
      seconds: { type: "string", default: "40" },
      directory: { type: "string", default: tmpdir() },
      profile: { type: "string" },
      name: { type: "string", default: "slow" },
      help: { type: "boolean", default: false },
    },
  });
  const load = { clients: Number(values.clients), rate: Number(values.rate) * 1000, seconds: Number(values.seconds) };
  if (values.help || !Object.values(load).every((value) => Number.isInteger(value) && value > 0)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  if (!isInNamespace) {
    process.exitCode = await rerunInNamespace();
    return;
  }
  for (const name of ["tcp_rmem", "tcp_wmem"])
    await writeFile(`/proc/sys/net/ipv4/${name}`, `4096 65536 ${socketBytesMax}`);
  // More than a reader and both sockets take, so that the gateway waits for the reader until the end.
  const downloadBytes = load.rate * load.seconds + 3 * socketBytesMax;
  // Three copies, and the spill files.
  await checkRoom(values.directory, 4 * load.clients * load.rate * load.seconds, "use fewer --clients");
  await using store = await startStore("QuorumFS", { directory: values.directory, profile: values.profile });
  const [[endpoint], [pid]] = [store.endpoints, store.pids];
  if (!endpoint || pid === undefined) throw new Error("the store has no gateway");
  using client = new S3Client(endpoint, store.credentials);
  const phaseMs = load.seconds * 100;
  await medianTimes(client, phaseMs);
  const aloneMs = await medianTimes(client, phaseMs);

  const memory = new PeakMemory([{ name: "gateway", pid }]);
  const module = new URL("./slow-clients.js", import.meta.url);
  await using slow = new TaskProcess<SlowTask, SlowOutcome>({ name: "slow clients", module, execArgv: [] });
  const { accessKey, secretKey } = store.credentials;
  const [failures, besideMs] = await Promise.all([
    slow.run({ kind: "transfer", endpoint, credentials: { accessKey, secretKey }, downloadBytes, ...load }),
    // By then all slow clients have started, and none ends before the measurement does.
    sleep(6 * phaseMs).then(() => medianTimes(client, 3 * phaseMs)),
  ]);
  const peakBytes = memory.end()["gateway"] ?? Number.NaN;

  const rows = [...aloneMs].map(([request, alone]) => {
    const beside = besideMs.get(request) ?? Number.NaN;
    return { request, aloneMs: alone, besideMs: beside, ratio: beside / alone };
  });
  const lines = [
    ...rows.map(
      (row) =>
        `${row.request}: ${row.aloneMs.toFixed(1)} ms alone, ${row.besideMs.toFixed(1)} ms beside them, ratio ${row.ratio.toFixed(2)}`,
    ),
    `gateway's peak memory: ${Math.round(peakBytes / mebibyte)} MiB`,
    `failed: ${failures.length} of ${2 * load.clients} slow transfers`,
    ...new Set(failures.map((failure) => failure.split(" <?xml", 1)[0])),
  ];
  process.stdout.write(`${lines.join("\n")}\n`);
  await writeResults(values.name, { machine: describeMachine(), ...load, rows, peakBytes, failed: failures.length });
  if (failures.length > 0 || peakBytes >= memoryBytesMax) process.exitCode = 1;
}

/** Sends one request at a time. @returns the median milliseconds of each kind */
async function medianTimes(client: S3Client, durationMs: number): Promise<Map<string, number>> {
  const samples = new Map<string, number[]>();
  const time = async (name: string, request: () => Promise<void>): Promise<void> => {
    const sinceMs = performance.now();
    await request();
    samples.getOrInsert(name, []).push(performance.now() - sinceMs);
  };
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    for (const [size, content] of Object.entries(contents)) {
      await time(`PUT ${size}`, () => client.put("fast", content));
      await time(`GET ${size}`, () => client.verify("fast", content));
    }
  }
  return new Map([...samples].map(([name, ms]) => [name, ms.sort((a, b) => a - b)[ms.length >> 1] ?? Number.NaN]));
}
