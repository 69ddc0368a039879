/** Starts each store on a machine of its own, and finds out with curl what its users would notice. */
import { writeFile } from "node:fs/promises";
import { waitUntil } from "@quorumfs/test-support";
import { spawnStore, startMsMax, type StoreName } from "../stores.js";
import type { Case } from "./cases.js";
import { type Machine, makeMachine, ownAddresses, type Places } from "./machine.js";
import { other, type Spelled, spelled } from "./spelling.js";

/** Each is a set of things that work. A store that has ended or given up has only `serves`. */
type Facts = Readonly<Record<string, readonly string[]>>;

interface Outcome {
  readonly facts: Facts;
  readonly output: string;
}

export type Outcomes = Readonly<Record<StoreName, Outcome>>;

const domains = ["s3.test", "files.test", "localhost", "my_store"];
const origins = ["https://app.test", "http://app.test", "http://localhost:3000", "https://other.test", "null"];

/**
 * In a container, MinIO waits forever for a drive's host to resolve to something else than loopback, which counts as a
 * refusal. `--anonymous` hides the words of its message, but not the function that logs it.
 */
const endlessWait = /PoolEndpointList\.UpdateIsLocal/;

export async function outcomesOf(start: Case, places: Places): Promise<Outcomes> {
  const command = spelled(start, places.directory);
  await using cleanUp = new AsyncDisposableStack();
  const starting = (["minio", "ours"] as const).map(async (name) => {
    const machine = cleanUp.use(await makeMachine(start, places));
    for (const [path, text] of Object.entries(command.files)) await writeFile(machine.pathOf(path), text);
    const store = cleanUp.use(spawnStore(name, command, { directory: places.directory, enter: machine.enter }));
    return { machine, store, s3At: await awaitS3({ name, machine, store }, start, command) };
  });
  // If one hangs, the other must not outlive the case.
  await Promise.allSettled(starting);
  const both = await Promise.all(starting);
  // Both are asked at the same URL, or a difference in where they listen would change the other facts too.
  const shared = both[0].s3At.filter((url) => both[1].s3At.includes(url));
  const [minio, ours] = await Promise.all(
    both.map(async ({ machine, store, s3At }) => {
      const facts = s3At.length > 0 && (await factsOf(machine, command, shared.length > 0 ? shared : s3At));
      return { facts: facts && !store.hasEnded() ? { ...facts, s3At } : { serves: [] }, output: store.output() };
    }),
  );
  return { minio, ours };
}

/** @returns the URLs at which the store serves S3; none if it has ended or given up */
async function awaitS3(
  { name, machine, store }: { name: StoreName; machine: Machine; store: ReturnType<typeof spawnStore> },
  start: Case,
  command: Spelled,
): Promise<readonly string[]> {
  const ports = async () =>
    command.port ? [command.port, 9000, Number(other.address.slice(1))] : await listeningPorts(machine);
  const healthy = async () => answering(machine, await ports(), "/minio/health/cluster");
  const logged = async () => (command.args.includes("--log-dir") ? machine.run("grep", "-rh", "", "logs") : "");
  const hasGivenUp = async () => store.hasEnded() || endlessWait.test(store.output() + (await logged()));
  const untilEndOr = (what: string, condition: () => Promise<boolean>) =>
    waitUntil(what, async () => (await hasGivenUp()) || (await condition()), startMsMax).catch((cause) => {
      throw new Error(`${name} has neither ended nor started:\n${store.output()}`, { cause });
    });
  // Both stores print this line once they have set up everything, but some flags keep MinIO from that.
  const hasSaidSo = () => /^API: /m.test(store.output()) || (name === "minio" && start.flags !== undefined);
  await untilEndOr("S3 is served", async () => hasSaidSo() && (await healthy()).length > 0);
  // MinIO opens its console last, or ends then.
  const isConsoleOff = /^(off|f|false|0|disabled)$/i.test(start.variables?.MINIO_BROWSER ?? "");
  if (name === "minio" && command.consolePort && !isConsoleOff)
    await untilEndOr("the console listens", async () => (await listeningPorts(machine)).includes(command.consolePort));
  // Unlike the check above, this one cannot fail because the machine is busy.
  return (await hasGivenUp()) ? [] : answering(machine, await ports(), "/minio/health/live");
}

async function factsOf(machine: Machine, { pairs, consolePort }: Spelled, urls: readonly string[]): Promise<Facts> {
  const at = (address: string) => urls.find((one) => one.includes(address));
  const [url, outer] = [at("127.0.0.2") ?? urls[0], at("10.0.0.11")];
  const ask = (requests: readonly Request[]) => answersTo(machine, requests);
  const accepted = async (choices: readonly string[], requestOf: (choice: string) => Request, isGood = isOk) => {
    const answers = await ask(choices.map(requestOf));
    return choices.filter((_, index) => isGood(answers[index]));
  };
  const rootUser = await accepted(pairs, (pair) => [...signedBy(pair), `${url}/`]);
  const verified = ["--no-insecure", "--cacert", "keys/certs/public.crt", "--connect-to", `::${url.split("//")[1]}`];
  const [certified, redirect, metrics] = await ask([
    [...verified, "https://localhost/minio/health/live"],
    ["-A", "Mozilla/5.0", "-H", "Accept: text/html", `${url}/`],
    [`${url}/minio/v2/metrics/cluster`],
  ]);
  const preflight = (origin: string) => [
    "-XOPTIONS",
    `-HOrigin: ${origin}`,
    "-HAccess-Control-Request-Method: GET",
    `${url}/box/a`,
  ];
  const ofAnybody = {
    serves: ["yes"],
    consoleAt: consolePort ? await answering(machine, [consolePort], "/") : [],
    redirectsTo: redirect.location
      ? [consolePort ? URL.parse(redirect.location)?.href : redirect.location.toLowerCase().replace(/:\d+\/?$|\/$/, "")]
      : [],
    givenCertificate: isOk(certified) ? ["yes"] : [],
    publicMetrics: isOk(metrics) ? ["yes"] : [],
    rootUser,
    rootUserAtOuterAddress: outer ? await accepted(rootUser, (pair) => [...signedBy(pair), `${outer}/`]) : [],
  };
  if (rootUser.length === 0) return ofAnybody;
  // MinIO names its region when it refuses another.
  const [refusal] = await ask([[...signedBy(rootUser[0]), `${url}/box/note`]]);
  const signed = signedBy(rootUser[0], /<Region>(.+?)</.exec(refusal.body)?.[1]);
  const [listing, , , read, location] = await ask([
    [...signed, `${url}/`],
    [...signed, "-X", "PUT", `${url}/box`],
    [...signed, "-X", "PUT", "-d", "milk", `${url}/box/note`],
    [...signed, `${url}/box/note`],
    [...signed, `${url}/box?location=`],
  ]);
  const stores = await machine.run("find", "-name", ".minio.sys", "-o", "-name", "_quorumfs", "-o", "-name", "_server");
  const byName = (domain: string) => [...signed, "-H", `Host: box.${domain}:${new URL(url).port || 80}`, `${url}/note`];
  return {
    ...ofAnybody,
    buckets: listing.body.match(/(?<=<Name>)[^<]+/g) ?? [],
    readsBack: [read.body],
    encryption: read.encryption ? [read.encryption] : [],
    region: location.body.match(/[^>]+(?=<\/LocationConstraint>)/g) ?? [],
    domains: await accepted(domains, byName),
    corsOrigins: await accepted(origins, preflight, ({ allowedOrigin }) => allowedOrigin !== ""),
    drives: [...new Set(stores.match(/^\.(\/(?!\.)[^/\n]+)*?(?=\/(\.minio\.sys|_quorumfs|_server)$)/gm))].sort(),
  };
}

function signedBy(pair: string, region = "us-east-1"): Request {
  return ["--aws-sigv4", `aws:amz:${region}:s3`, "-u", pair, "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"];
}

async function listeningPorts(machine: Machine): Promise<readonly number[]> {
  return Array.from((await machine.run("ss", "-Hltn")).matchAll(/:(\d+) /g), ([, port]) => Number(port));
}

/** The URLs of the machine at which the path is served. */
async function answering(machine: Machine, ports: readonly number[], path: string): Promise<readonly string[]> {
  const urls = ["http", "https"].flatMap((scheme) =>
    [...new Set(ports)].flatMap((port) => ownAddresses.map((address) => `${scheme}://${address}:${port}`)),
  );
  const answers = await answersTo(
    machine,
    urls.map((url) => [url + path]),
  );
  return urls.filter((_, index) => isOk(answers[index]));
}

/** Arguments of curl. */
type Request = readonly string[];
type Answer = Record<"body" | "status" | "location" | "allowedOrigin" | "encryption", string>;

const isOk = ({ status }: Answer) => status === "200";

async function answersTo(machine: Machine, requests: readonly Request[]): Promise<readonly Answer[]> {
  const headers = ["location", "access-control-allow-origin", "x-amz-server-side-encryption"];
  const format = `\x1f%{http_code}${headers.map((name) => `\x1f%header{${name}}`).join("")}\x1e`;
  const args = requests.flatMap((request) => ["--next", "-skg", "--max-time", "120", "-w", format, ...request]);
  return (await machine.run("curl", ...args.slice(1))).split("\x1e").map((text) => {
    const [body, status, location, allowedOrigin, encryption] = text.split("\x1f");
    return { body, status, location, allowedOrigin, encryption };
  });
}
