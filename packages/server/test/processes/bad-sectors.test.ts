/**
 * Bad sectors and missing files anywhere in the data directory of a single machine. The server must serve, never a wrong
 * byte, and report every object that it has lost. The soak suite prints the losses; RELIABILITY.md has those of more rounds.
 *
 * Each case ends with the operator's steps from RECOVERY.md, which must give every object that salvage finds intact.
 *
 * A start takes seconds, so each one gets a bad sector in each of four places. They hold different things, and so each
 * loss can be traced to one sector. Larger accidents hit only the records, on volumes with and without room for a copy.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type FileLoss, type QuorumFs } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom, volumeSpace } from "@quorumfs/platform";
import { adoptStore } from "@quorumfs/storage";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  connectAs,
  hashOf,
  isInstalled,
  Program,
  salvaged,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { canMountVolume, smallVolume, testOnVolume } from "@quorumfs/test-support/disks";
import { testIf } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import aws4 from "aws4";
import { covers } from "../support/losses.js";
import { accidents, meetDamage, ownPagesIn, pageBytes } from "../support/store-damage.js";

const timeoutMs = 300_000;
const sectorBytes = 512;
const seed = process.env["SEED"] ?? "1";
const root = { accessKey: "minioadmin", secretKey: "minioadmin" };
const app = { accessKey: "app", secretKey: "secret of the app" };
const revoked = { accessKey: "revoked", secretKey: "secret that has leaked" };
const policy = JSON.stringify({
  Statement: [
    { Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::*" },
    { Effect: "Deny", Action: "s3:*", Resource: "arn:aws:s3:::plain/private" },
  ],
});

/** A file belongs to the first place that fits. */
const places = {
  records: /^datanode\/(spare-)?records\//,
  chunks: /^datanode\/chunks\//,
  supernode: /^supernode\/control/,
  others: /^/,
};

/** What a GET must return. Without `content`, the file was deleted. */
interface Stored {
  readonly name: string;
  readonly versionId?: string;
  readonly content?: Buffer;
}

/** All that was ever written, by name. */
const written = new Map<string, Buffer[]>();

const bytesOf = (text: string, length: number) =>
  createHash("shake256", { outputLength: length }).update(`${seed} ${text}`).digest();
const draw = (text: string, below: number) => bytesOf(text, 4).readUInt32LE() % below;
const range = (length: number) => Array.from({ length }, (_, index) => index);

/** The figures in RELIABILITY.md are for the larger store. The smaller one has the same kinds of pages. */
const counts = isSoak ? { plain: 340, history: 40 } : { plain: 140, history: 10 };

/** The files in the snapshot `before`. */
const pictured: Stored[] = range(20).map((index) => ({
  name: `pictured/object-${index}`,
  content: bytesOf(`pictured ${index}`, 300 * (index + 1)),
}));
const deletedSinceSnapshot = pictured.filter((_, index) => index % 2 === 0);

let home: string;
let port: number;
const volume = () => join(home, "volume");
const inVolume = (name = "") => join(volume(), "_quorumfs", name);

beforeAll(async () => {
  buildOnce();
  home = mkdtempSync(join(tmpdir(), "quorumfs-sectors-"));
  process.env["XDG_STATE_HOME"] = join(home, "state");
  writeFileSync(join(home, "key"), bytesOf("key", 32).toString("hex"), { mode: 0o600 });
  port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
}, buildTimeoutMs);

afterAll(() => rmSync(home, { recursive: true, force: true }));

const serverArgs = () => ["server", volume(), `--address=127.0.0.1:${port + 181}`, `--port=${port}`];

async function start(flags: readonly string[]) {
  const server = new Program(binary("server"), [...serverArgs(), ...flags]);
  try {
    const condition = () => {
      if (server.stderr.split("server.process-exited").length > 4) throw new Error("a process keeps failing");
      return /^ready /m.test(server.stdout);
    };
    await waitUntil("the server is ready", condition, 90_000);
    const admin = await connectAs(`127.0.0.1:${port}`, root);
    return { server, admin, [Symbol.asyncDispose]: () => admin.close().then(() => server[Symbol.asyncDispose]()) };
  } catch (cause) {
    await server[Symbol.asyncDispose]();
    throw new Error(`the server does not serve:\n${server.stderr}`, { cause });
  }
}

function killWithChildren(pid: number): void {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
  for (const each of [pid, ...children.map(Number)]) process.kill(each, "SIGKILL");
}

async function s3(method: string, path: string, { accessKey, secretKey } = app) {
  const host = `127.0.0.1:${port + 181}`;
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const { headers } = aws4.sign({ service: "s3", region: "us-east-1", host, method, path: `/${path}` }, credentials);
  const response = await fetch(`http://${host}/${path}`, { method, headers });
  // The gateway breaks the connection if it finds damage after the headers have left.
  const body = await response.arrayBuffer().catch(() => undefined);
  return { status: body ? response.status : 500, body: body && Buffer.from(body) };
}

/** Objects and versions, of which a few are stored in chunks, some deleted files, and the snapshot. */
async function fill(admin: QuorumFs): Promise<Stored[]> {
  await admin.buckets.create("plain");
  await admin.buckets.create("history", { versioning: "enabled" });
  await admin.buckets.setAudit("history", "writes");
  await admin.access.setPolicy("most", policy);
  await admin.keys.create("app", { policies: ["most"], pair: app });
  await admin.keys.create("revoked", { allow: ["all:*"], pair: revoked });
  await admin.keys.revoke("revoked");
  await admin.buckets.create("pictured");
  await Promise.all(pictured.map(({ name, content }) => admin.put(name, content)));
  await admin.snapshots.create("pictured", { name: "before" });
  await Promise.all(deletedSinceSnapshot.map(({ name }) => admin.delete(name)));
  const put = async (name: string, bytes: number) => {
    const content = bytesOf(`${name} ${bytes}`, bytes);
    written.set(name, [...(written.get(name) ?? []), content]);
    return { name, content, versionId: (await admin.put(name, content)).file.versionId };
  };
  const plain = range(counts.plain).map(async (index): Promise<Stored> => {
    const name = `plain/object-${index}`;
    // An older version that must not come back.
    if (index % 4 === 1) await put(name, 77);
    const { content } = await put(name, index % 40 === 0 ? 200_000 : 2 ** (6 + (index % 9)) + index);
    return index % 17 === 5 ? admin.delete(name).then(() => ({ name })) : { name, content };
  });
  const history = range(counts.history).map(async (index): Promise<Stored[]> => {
    const name = `history/object-${index}`;
    return [await put(name, index === 0 ? 200_000 : 500), { name, content: (await put(name, 3000)).content }];
  });
  const all = (await Promise.all([...plain, ...history])).flat();
  // If the server is killed now, only the journal has this record.
  return [...all, { name: "plain/last", content: (await put("plain/last", 200_000)).content }];
}

type Machine = Awaited<ReturnType<typeof start>>;

/** Checks every promise of a damaged server. @returns the objects that cannot be read */
async function lossesOf(machine: Machine, stored: readonly Stored[], isKilled: boolean): Promise<Stored[]> {
  const failed: Stored[] = [];
  const wrong: string[] = [];
  const left = stored.values();
  // If a killed server has lost its journal or its tables, the last changes are undone, and nothing can tell which.
  const mayBeOld = isKilled && /store\.journal-lost|records\.missing/.test(machine.server.stderr);
  const isOld = ({ name }: Stored, body: Buffer) => mayBeOld && written.get(name).some((one) => one.equals(body));
  const reader = async () => {
    for (const one of left) {
      const { status, body } = await s3("GET", one.versionId ? `${one.name}?versionId=${one.versionId}` : one.name);
      if (status === 500 && (!body || body.includes("damaged or lost"))) failed.push(one);
      else if (one.content ? status === 200 && one.content.equals(body) : status === 404) continue;
      else if (isOld(one, body) || (mayBeOld && one.versionId && status === 404)) failed.push(one);
      else wrong.push(`${one.name} ${one.versionId ?? ""}: ${status}, ${body.length} bytes`);
    }
  };
  await Promise.all(range(32).map(reader));
  expect(wrong).toEqual([]);

  const report: FileLoss[] = [];
  for await (const loss of machine.admin.recovery.report()) report.push(loss);
  expect(failed.map(({ name }) => name).filter((name) => !report.some((loss) => covers(loss, name)))).toEqual([]);

  // Chunks tell the name of a large file, even if its record is gone.
  const large = failed.filter(({ content }) => mayBeOld && content?.length === 200_000).map(({ name }) => name);
  expect(large.filter((name) => !report.some((loss) => loss.name === name && !loss.range))).toEqual([]);

  // A listing is whole, or fails because of a loss that is reported.
  const listing = await s3("GET", "plain?list-type=2");
  const listed = [...listing.body.toString().matchAll(/<Key>([^<]*)/g)].map(([, key]) => `plain/${key}`);
  const live = stored.filter(({ name, content }) => content && name.startsWith("plain/")).map(({ name }) => name);
  if (listing.status === 200) expect(listed.filter((name) => !name.endsWith("-added"))).toEqual(live.sort());
  else expect(report).not.toEqual([]);

  const others = [s3("PUT", "plain/new"), s3("PUT", "plain/private"), s3("PUT", "plain/new", revoked)];
  expect((await Promise.all(others)).map(({ status }) => status)).toEqual([200, 403, 403]);
  return failed.filter(({ content }) => content);
}

/** The objects that a cluster does not have with their content. */
async function lackingIn(cluster: QuorumFs, objects: readonly Stored[]): Promise<Stored[]> {
  const lacking: Stored[] = [];
  const left = objects.values();
  const reader = async () => {
    for (const one of left) {
      const file = await cluster.get(one.name, { versionId: one.versionId }).catch(() => undefined);
      if (!file || !one.content.equals(file.content)) lacking.push(one);
    }
  };
  await Promise.all(range(16).map(reader));
  return lacking;
}

const namesOf = (objects: readonly Stored[]) =>
  objects.map(({ name, versionId = "" }) => `${name} ${versionId}`).sort();

/** Runs a command that may leave files out. @returns a check that it has named each of those */
async function partly(...args: readonly string[]): Promise<(leftOut: readonly Stored[]) => void> {
  const { code, stdout, stderr } = await runAsUser(home, args);
  // A file may be named as part of a snapshot.
  const said = (stdout + stderr).replace(/\b--[\w-]+/g, "");
  const gaps = [
    ...said.matchAll(/of bucket ([a-z]+), so (?:older versions of )?(?:files from (.+) to )?(.+) may be missing/g),
  ];
  const boundOf = (text: string): string => ({ "the start": "", "the end": "\uffff" })[text] ?? JSON.parse(text);
  const isNamed = ({ name }: Stored) =>
    new RegExp(`${name}\\b`).test(said) ||
    gaps.some(
      ([, bucket, from, to]) => name >= `${bucket}/${boundOf(from ?? to)}` && name <= `${bucket}/${boundOf(to)}`,
    );
  return (leftOut) => {
    const unnamed = namesOf(leftOut.filter((one) => !isNamed(one)));
    if (unnamed.length > 0 || (code === 0 && leftOut.length > 0))
      throw new Error(`${args.join(" ")} exits with ${code}, and does not name [${unnamed.join()}]:\n${said}`);
  };
}

/** Makes a backup, and restores it to a new cluster. It must have all that the server can read, and name the rest. */
async function expectBackupOf({ admin }: Machine, live: readonly Stored[]): Promise<void> {
  const backup = mkdtempSync(join(home, "backup-"));
  const expectNamed = await partly("backup", "create", backup, "--no-keys", "--allow-plaintext");
  await using elsewhere = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  await runAsUser(join(home, "elsewhere"), ["backup", "restore", backup, `--endpoint=${elsewhere.endpoints[0]}`]);
  const lacking = await lackingIn(await elsewhere.client(), live);
  expect(namesOf(lacking)).toEqual(namesOf(await lackingIn(admin, lacking)));
  expectNamed(lacking);
  rmSync(backup, { recursive: true });
}

interface Rescue {
  readonly live: readonly Stored[];
  /** What must be there in the end. */
  readonly intact: readonly Stored[];
  readonly withBackup: boolean;
}

/** The operator's steps. */
async function rescue(machine: Machine, { live, intact, withBackup }: Rescue): Promise<void> {
  const { admin } = machine;
  const restoreSnapshot = () => partly("snapshot", "restore", "pictured", "before", "--yes");
  await runAsUser(home, [
    "login",
    `127.0.0.1:${port}`,
    `--secret-file=${inVolume("secret")}`,
    `--encrypt-with=${join(home, "key")}`,
  ]);
  if (withBackup) await expectBackupOf(machine, live);
  const inSnapshot = pictured.map((one) => ({ ...one, name: one.name.replace("/", "--before/") }));
  const unreadable = await lackingIn(admin, inSnapshot);
  const expectNamed = await restoreSnapshot();
  const lacking = await lackingIn(admin, pictured);
  expect(lacking.length).toBeLessThanOrEqual(unreadable.length);
  // A restore does not read the files that are unchanged. If their content is damaged, the report names them.
  const reported: string[] = [];
  for await (const { kind, name } of admin.recovery.report()) if (kind === "unreadable") reported.push(name);
  expectNamed(lacking.filter((one) => deletedSinceSnapshot.includes(one) || !reported.includes(one.name)));

  expect(await runAsUser(home, ["recover", "finish", "--yes"])).toMatchObject({ code: 0 });
  if (lacking.length > 0) await restoreSnapshot();
  expect(namesOf(await lackingIn(admin, intact))).toEqual([]);
  expect((await s3("GET", "plain?list-type=2")).status).toBe(200);
  if (isSoak) await expectBackupOf(machine, intact);
}

/** Copies a store's file as a slow `tar` would: a quarter at a time, while objects are added between the others. */
async function tornCopyOf(path: string, admin: QuorumFs): Promise<Buffer> {
  const copy = readFileSync(path);
  // It stalls after the meta pages, since LMDB reuses a page only some commits later.
  for (const [step, quarter] of [0, 0, 0, 1, 2, 3].entries()) {
    const metaPages = () => readFileSync(path).subarray(0, 2 * pageBytes);
    const before = metaPages();
    const names = range(30).map((index) => `plain/object-${draw(`torn ${step} ${index}`, counts.plain)}-added`);
    await Promise.all([...new Set(names)].map((name) => admin.put(name, bytesOf(name, 500))));
    await waitUntil("the tables have changed", () => !metaPages().equals(before));
    const from = Math.max(2, Math.floor((quarter * copy.length) / 4 / pageBytes)) * pageBytes;
    readFileSync(path).copy(copy, from, from);
  }
  return copy;
}

function filesOfVolume(): string[] {
  const names = readdirSync(inVolume(), { recursive: true, encoding: "utf8" });
  return names.filter((name) => statSync(inVolume(name), { throwIfNoEntry: false })?.isFile()).sort();
}

/** Every sector of a store or of the chunks is equally likely. Among the small files, every file is. */
function spoilSector(place: string, { round, aimsAtTables }: { round: string; aimsAtTables: boolean }): string {
  const placeOf = (name: string) => Object.keys(places).find((key) => places[key].test(name));
  const isAimedAt = (name: string) => !aimsAtTables || place !== "records" || /\/records\/.*data\.mdb$/.test(name);
  const files = filesOfVolume().filter((name) => placeOf(name) === place && isAimedAt(name));
  const sectorsOf = (name: string) =>
    range(Math.ceil(statSync(inVolume(name)).size / sectorBytes)).map((sector) => ({ name, sector }));
  const groups = (place === "others" ? files.map(sectorsOf) : [files.flatMap(sectorsOf)]).filter((one) => one.length);
  const sectors = groups[draw(`${round} ${place} file`, groups.length)];
  const { name, sector } = sectors[draw(`${round} ${place} sector`, sectors.length)];
  const isZeroed = draw(`${round} ${place} kind`, 2) === 0;
  const bytes = readFileSync(inVolume(name));
  const end = Math.min((sector + 1) * sectorBytes, bytes.length);
  writeFileSync(inVolume(name), bytes.fill(isZeroed ? 0 : bytesOf(round, sectorBytes), sector * sectorBytes, end));
  return `${isZeroed ? "zeroed" : "garbled"} sector ${sector} of ${name}`;
}

/** Runs `quorumfs salvage`, which must announce each file that is not current. @returns the objects that it has saved */
async function salvagedOf(stored: readonly Stored[], flags: readonly string[]): Promise<Stored[]> {
  const output = join(home, "salvaged");
  rmSync(output, { recursive: true, force: true });
  const { code, findings, written: files } = await salvaged([volume()], output, "--versions", ...flags);
  const outdated = stored.filter(
    ({ name, versionId, content }) => !versionId && files[name] && files[name] !== (content && hashOf(content)),
  );
  // Without the journal of a killed server, nothing can tell which files have changed, so the warning has no name.
  const hasJournal = existsSync(inVolume("datanode/records/journal-0"));
  const isAbout = (name: string, finding: Record<string, string>) =>
    finding["name"] === name || (!hasJournal && finding["reason"].endsWith("any file may be old"));
  const isAnnounced = ({ name }: Stored) =>
    written.get(name).some((content) => hashOf(content) === files[name]) &&
    findings.some((finding) => finding["kind"] === "possibly old" && isAbout(name, finding));
  expect(outdated.filter((one) => !isAnnounced(one)).map(({ name }) => name)).toEqual([]);
  const live = stored.filter(({ content }) => content);
  const hashes = new Set(
    Object.entries(files).flatMap(([path, hash]) => (path.startsWith("_unverified/") ? [] : hash)),
  );
  const saved = live.filter(({ name, versionId, content }) =>
    versionId ? hashes.has(hashOf(content)) : files[name] === hashOf(content),
  );
  if (saved.length < live.length) expect(code).toBe(9);
  return [...saved, ...pictured.filter(({ content }) => hashes.has(hashOf(content)))];
}

async function withoutJournal<Result>(action: () => Promise<Result>): Promise<Result> {
  const moves = ["journal-0", "journal-1"].map((name) => [inVolume(`datanode/records/${name}`), join(home, name)]);
  for (const [path, aside] of moves) renameSync(path, aside);
  const result = await action();
  for (const [path, aside] of moves) renameSync(aside, path);
  return result;
}

/** At 90 %, this leaves too little room for a second store with its journal. */
const volumeBytes = 160 * 2 ** 20;

function smallCopyOf(original: string) {
  rmSync(volume(), { recursive: true });
  mkdirSync(volume());
  const mounted = smallVolume({ bytes: volumeBytes, path: volume() });
  cpSync(original, volume(), { recursive: true, verbatimSymlinks: true });
  const fillTo = (percent: number): void => {
    const bytes = volumeSpace(volume()).freeBytes - (volumeBytes * (100 - percent)) / 100;
    writeFileSync(inVolume("filler"), Buffer.alloc(bytes));
  };
  const remove = () => {
    mounted.remove();
    // Otherwise later starts would wait for this drive.
    rmSync(join(home, "state"), { recursive: true, force: true });
  };
  return { fillTo, [Symbol.dispose]: remove };
}

// The tests in `storage/test/disk` cover the other accidents, encrypted stores, and the journal after a crash.
const accidentRounds = (isSoak ? Object.keys(accidents) : ["both lists of tables"]).map((accident, round) => ({
  accident,
  round,
  percent: round % 2 === 0 ? 90 : 60,
}));
const machines = [{ title: "stopped", isEncrypted: false, isKilled: false }];
if (isSoak) {
  machines.push(
    { title: "encrypted and stopped", isEncrypted: true, isKilled: false },
    { title: "encrypted and killed", isEncrypted: true, isKilled: true },
  );
}
const rounds = isSoak ? 4 : 1;

describe.each(machines)("a machine that was $title", ({ title, isEncrypted, isKilled }) => {
  const flags = () => (isEncrypted ? [`--encrypt-with=${join(home, "key")}`] : []);
  const original = () => join(home, title);
  const tablesPath = () => inVolume(`datanode/records/${isEncrypted ? "encrypted/" : ""}data.mdb`);
  let stored: Stored[];
  /** How many objects each bad sector has cost. The other two places hold none. */
  const costs = { tables: [] as number[], records: [] as number[], chunks: [] as number[] };

  function restore(): void {
    rmSync(volume(), { recursive: true });
    cpSync(original(), volume(), { recursive: true, verbatimSymlinks: true });
  }

  /**
   * Starts the server, and rescues what it can. A failure names the damage.
   *
   * @param options.salvagedEarlier if a server has already run on the damaged store
   * @param options.mayHitOnlyValues then no cure runs, and only salvage would look for an old copy in the journal
   * @returns the objects that were not served at first, and those that salvage has found before
   */
  async function outcomeOf(
    damage: string,
    { salvagedEarlier = undefined, withBackup = isSoak, mayHitOnlyValues = false } = {},
  ) {
    try {
      const saved = salvagedEarlier ?? (await salvagedOf(stored, flags()));
      const inTables = mayHitOnlyValues ? await withoutJournal(() => salvagedOf(stored, flags())) : saved;
      await using machine = await start(flags());
      const lost = await lossesOf(machine, stored, isKilled);
      const live = stored.filter(({ content }) => content);
      const served = live.filter((one) => !lost.includes(one));
      const isRebuilt = machine.server.stderr.includes("store.rebuilding");
      const owed = saved.filter((one) => isRebuilt || inTables.includes(one));
      await rescue(machine, { live, withBackup, intact: [...new Set([...owed, ...served])] });
      return { lost, saved };
    } catch (error) {
      throw Object.assign(error as Error, { message: `SEED=${seed}, ${damage}\n${error.message}` });
    }
  }

  beforeAll(async () => {
    rmSync(volume(), { recursive: true, force: true });
    // In a store's first seconds, only its journal says which node it is. Without that, it can only be salvaged.
    if (isKilled) await (await start(flags()))[Symbol.asyncDispose]();
    {
      await using machine = await start(flags());
      stored = await fill(machine.admin);
      if (isKilled) killWithChildren(machine.server.pid);
    }
    // The journal would still have most objects of so small a store, but a start leaves it useless.
    if (isSoak && !isKilled) await (await start(flags()))[Symbol.asyncDispose]();
    const filter = (path: string) => !lstatSync(path).isSocket();
    cpSync(volume(), original(), { recursive: true, verbatimSymlinks: true, filter });
  }, timeoutMs);

  afterAll(() => void (isSoak && process.stdout.write(`${title}: lost per sector ${JSON.stringify(costs)}\n`)));

  test.each(range(rounds))(
    "loses only what four bad sectors have hit, and reports it: round %i",
    async (round) => {
      restore();
      // Most sectors of a small store are in its journal, where few of them matter.
      const aim = { round: `${title} ${round}`, aimsAtTables: round % 4 < 3 };
      const damage = Object.keys(places).map((place) => spoilSector(place, aim));
      const { lost } = await outcomeOf(damage.join("; "), { mayHitOnlyValues: true });
      const inChunks = Math.min(1, lost.filter(({ content }) => content.length === 200_000).length);
      costs.chunks.push(inChunks);
      costs[aim.aimsAtTables ? "tables" : "records"].push(lost.length - inChunks);
      // An encrypted store loses a whole node of its tree.
      expect({ damage, isFew: lost.length <= (isEncrypted ? 100 : 10) }).toEqual({ damage, isFew: true });
    },
    timeoutMs,
  );

  testOnVolume.each(accidentRounds)(
    "keeps its intact objects if the store loses $accident on a volume that is $percent % full",
    async ({ accident, round, percent }) => {
      using small = smallCopyOf(original());
      const ownPagesOf = ownPagesIn(inVolume("datanode"), isEncrypted ? bytesOf("key", 32) : undefined);
      const path = tablesPath();
      const [file, name] = [readFileSync(path), `${title}, ${accident}, round ${round}`];
      const pages: number[] = accidents[accident](file, (what: string, below: number) =>
        draw(`${name} ${what}`, below),
      );
      for (const page of pages)
        file.fill(round % 4 < 2 ? 0 : bytesOf(`${name} ${page}`, pageBytes), page * pageBytes, (page + 1) * pageBytes);
      writeFileSync(path, accident === "its tail" ? file.subarray(0, pages[0] * pageBytes) : file);
      small.fillTo(percent);

      const { lost, saved } = await outcomeOf(`pages ${pages.join()}`);
      const intact = stored.filter(
        ({ content }) => content && !ownPagesOf(content).some((page) => pages.includes(page)),
      );
      const unserved = intact.filter((one) => lost.includes(one));
      const gone = unserved.filter((one) => !saved.includes(one)).length;
      const figures = {
        pages: file.length / pageBytes,
        intact: intact.length,
        served: intact.length - unserved.length,
        gone,
      };
      if (isSoak) process.stdout.write(`${name}: ${JSON.stringify(figures)}\n`);
      expect(gone).toBeLessThanOrEqual(0.05 * intact.length);
      if (accident === "both lists of tables") expect(lost.map((one) => one.name)).toEqual([]);
    },
    timeoutMs,
  );

  // After a kill, the journal still has all records of so small a store.
  if (!isKilled) {
    test(
      "gives what is intact in a copy that was made while it ran",
      async () => {
        restore();
        let copy: Buffer;
        {
          await using machine = await start(flags());
          copy = await tornCopyOf(tablesPath(), machine.admin);
        }
        writeFileSync(tablesPath(), copy);
        // So large a store is checked only if it is recognized as a copy.
        truncateSync(tablesPath(), 33 * 2 ** 20);
        for (const name of filesOfVolume().filter((one) => one.endsWith("/origin")))
          writeFileSync(inVolume(name), readFileSync(inVolume(name)));
        const { lost, saved } = await outcomeOf("a torn copy");
        if (isSoak)
          process.stdout.write(`${title}, torn: ${lost.length} not served at first, ${saved.length} rescued\n`);
      },
      timeoutMs,
    );

    function spoilLeafOfLargeStore() {
      restore();
      const victim = stored.find(({ name }) => name === "plain/object-135");
      const [page] = ownPagesIn(inVolume("datanode"), isEncrypted ? bytesOf("key", 32) : undefined)(victim.content);
      writeFileSync(tablesPath(), readFileSync(tablesPath()).fill(0, page * pageBytes, (page + 1) * pageBytes));
      // Too large to be checked at the start, unless it is taken for the copy that it is.
      truncateSync(tablesPath(), 33 * 2 ** 20);
      adoptStore(inVolume("datanode/records"));
      return { victim, page };
    }

    test(
      "gives every object after a mend that salvage finds just before it, also in the journal",
      async () => {
        const { victim, page } = spoilLeafOfLargeStore();
        await meetDamage(inVolume("datanode"), isEncrypted ? bytesOf("key", 32) : undefined);
        const { lost, saved } = await outcomeOf(`page ${page}`);
        expect(lost).toContain(victim);
        // In the soak suite, a start has made the journal useless.
        if (!isSoak) expect(saved.filter((one) => lost.includes(one))).not.toEqual([]);
      },
      timeoutMs,
    );

    test(
      "mends a bad leaf of a large store without a rebuild, and reports its records",
      async () => {
        const { victim, page } = spoilLeafOfLargeStore();
        const other = stored.find(({ name }) => name === "plain/object-9");
        // The run that meets the damage first writes over a part of the journal. Which part is a matter of timing.
        const saved = await withoutJournal(() => salvagedOf(stored, flags()));
        {
          await using server = new Program(binary("server"), [...serverArgs(), ...flags()]);
          const statuses = new Set<number>();
          const isServing = async () => {
            statuses.add((await s3("GET", victim.name)).status);
            return /store\.(mended|rebuilding)/.test(server.stderr) && (await s3("GET", other.name)).status === 200;
          };
          await waitUntil("the store is mended, and serves again", isServing, 200_000).catch((cause: unknown) => {
            throw new Error(`page ${page}, statuses ${[...statuses].join()}:\n${server.stderr}`, { cause });
          });
          expect([...statuses].filter((status) => status < 500)).toEqual([]);
          // In about one layout in a hundred, the pointer to the leaf crosses a sector, and the mend must give way.
          if (server.stderr.includes("a pointer that may be garbled")) return;
          expect(server.stderr).not.toContain("store.rebuilding");
        }
        const { lost } = await outcomeOf(`page ${page}`, { salvagedEarlier: saved, withBackup: true });
        expect(lost).toContain(victim);
        expect(lost.length).toBeLessThanOrEqual(isEncrypted ? 100 : 30);
      },
      timeoutMs,
    );
  }

  // After a clean stop, the journal holds nothing that the tables lack.
  if (isKilled) {
    test(
      "reports the writes that may have been in its journal, if that is gone",
      async () => {
        restore();
        for (const name of ["journal-0", "journal-1"]) rmSync(inVolume(`datanode/records/${name}`));
        await outcomeOf("without the journal");
      },
      timeoutMs,
    );
  }

  // The second flush is the last before the switch to the new trees. CI runs `killed-rebuild.test.ts` instead.
  if (isKilled) {
    // Only strace can kill the server at an exact system call.
    testIf(isInstalled("strace") && canMountVolume, "strace and the right to mount a tmpfs").each([2, 3])(
      "loses nothing if it is killed at flush %i of a rebuild in place",
      async (flush) => {
        using small = smallCopyOf(original());
        const file = readFileSync(tablesPath());
        for (const page of accidents["both lists of tables"](file))
          file.fill(0, page * pageBytes, (page + 1) * pageBytes);
        writeFileSync(tablesPath(), file);
        small.fillTo(90);
        const kill = ["-Df", "-o/dev/null", "-P", tablesPath(), `-einject=fdatasync:signal=KILL:when=${flush}`];
        const command = [process.execPath, binary("server"), ...serverArgs(), ...flags()];
        const { signal, stderr } = spawnSync("strace", [...kill, ...command], { encoding: "utf8", timeout: 90_000 });
        expect({ signal, stderr }).toEqual({ signal: "SIGKILL", stderr: expect.stringContaining("store.rebuilding") });
        expect((await outcomeOf(`flush ${flush}`)).lost).toEqual([]);
      },
      timeoutMs,
    );
  }
});
