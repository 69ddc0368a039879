/** What `quorumfs-server` says of its health while a disk hangs, a quorum is lost, or its volume was away for a boot. */
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { release, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { connect, logIn, type QuorumFs } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { ClusterSecret, formatLogin } from "@quorumfs/security";
import { binary, buildOnce, buildTimeoutMs, isAlive, Program, waitUpTo } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { type FreezableVolume, freezableVolume, testOnLoopDevice } from "@quorumfs/test-support/disks";
import { testIf, testOnLinux } from "@quorumfs/test-support/needs";
import { soakTest } from "@quorumfs/test-support/suite";
import { faultsPerMapping } from "../../src/plan.js";

jest.setTimeout(600_000);
beforeAll(buildOnce, buildTimeoutMs);

const portsEach = 182;
const credentials = { accessKeyId: "app", secretAccessKey: "change-this-secret" };
const until = waitUpTo(180_000);
const hasStorageThread = faultsPerMapping(process.platform, release());
const testOnThread = testIf(hasStorageThread, "Linux 6.7 or later");
/** With these, a machine runs its SuperNode and its DataNode in a child process instead of a thread. */
const smallPool = { UV_THREADPOOL_SIZE: "8" };
const largeBody = (key: string) => key.padEnd(300_000, key);

type ProcessName = "supernode" | "storage" | "s3";

class Machine {
  readonly data: string;
  readonly address: string;
  readonly #port: number;
  readonly #args: readonly string[];
  readonly #s3: S3Client;
  program: Program | undefined;

  constructor(options: { readonly directory: string; readonly port: number; readonly args: readonly string[] }) {
    const { directory, port, args } = options;
    this.data = join(directory, `machine-${port}`);
    this.address = `127.0.0.1:${port}`;
    this.#port = port;
    const own = { port, "s3-port": port + 181, machine: `m${port}`, "data-dir": this.data, "log-dir": directory };
    this.#args = [...Object.entries(own).map(([name, value]) => `--${name}=${value}`), ...args];
    const endpoint = `http://127.0.0.1:${port + 181}`;
    this.#s3 = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
  }

  start({ args = [] as readonly string[], environment = {} } = {}): void {
    this.program = new Program(binary("server"), [...this.#args, ...args], {
      QUORUMFS_ACCESS_KEY: credentials.accessKeyId,
      QUORUMFS_SECRET_KEY: credentials.secretAccessKey,
      QUORUMFS_BUCKETS: "uploads",
      NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} --require "${join(import.meta.dirname, "../support/thread-orders.cjs")}"`,
      TEST_ORDERS: this.data,
      ...environment,
    });
  }

  async order(name: "lookup" | "block" | "block-end" | "crash"): Promise<void> {
    writeFileSync(`${this.data}.${name}`, "");
    await until(`it has obeyed "${name}"`, () => !existsSync(`${this.data}.${name}`));
  }

  async blockStorage(): Promise<Disposable | AsyncDisposable> {
    if (!hasStorageThread) return this.pause("storage");
    await this.order("block");
    return { [Symbol.asyncDispose]: () => this.order("block-end") };
  }

  async stop(): Promise<void> {
    this.#s3.destroy();
    await this.program?.[Symbol.asyncDispose]();
  }

  /** The status and the body, as one text. */
  async ask(offset: number, path: string): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.#port + offset}${path}`).catch(() => undefined);
    return response ? `${response.status} ${await response.text()}` : "no answer";
  }

  /** The answers of all checks that promise that writes work. */
  readiness(): Promise<string[]> {
    const ofS3 = ["ready", "cluster"].map((path) => this.ask(181, `/minio/health/${path}`));
    return Promise.all([this.ask(90, "/readyz"), this.ask(180, "/readyz"), ...ofS3]);
  }

  async untilAll(expected: RegExp): Promise<void> {
    let answers: string[] = [];
    const fit = () => answers.every((answer) => expected.test(answer));
    // Asking all of them all the time would take the processor from a machine that starts.
    const areAsExpected = async () => {
      answers = [await this.ask(90, "/readyz")];
      if (fit()) answers = await this.readiness();
      return fit();
    };
    await until(`all checks match ${expected}`, areAsExpected).catch((cause: unknown) => {
      throw new Error(`${answers.join("\n")}\n${this.program?.stderr.slice(-6000)}`, { cause });
    });
  }

  ready(): Promise<void> {
    return this.untilAll(/^200/);
  }

  async expectAlive(): Promise<void> {
    const answers = [this.ask(90, "/healthz"), this.ask(180, "/healthz"), this.ask(181, "/minio/health/live")];
    for (const answer of await Promise.all(answers)) expect(answer).toMatch(/^200/);
    expect(this.program?.stderr).not.toContain("server.process-exited");
  }

  async put(key: string, body = key): Promise<void> {
    await this.#s3.send(new PutObjectCommand({ Bucket: "uploads", Key: key, Body: body }));
  }

  /** With one machine away, a write needs both others, and a busy one may answer too late. */
  putWithRetries(key: string, body = key): Promise<void> {
    return until(`${key} is stored`, () => this.put(key, body).then(() => true));
  }

  async get(key: string): Promise<string | undefined> {
    return (await this.#s3.send(new GetObjectCommand({ Bucket: "uploads", Key: key }))).Body?.transformToString();
  }

  get children(): readonly string[] {
    const parent = this.program?.pid;
    return readFileSync(`/proc/${parent}/task/${parent}/children`, "utf8").match(/\d+/g) ?? [];
  }

  pidOf(name: ProcessName): number {
    return Number(
      this.children.find((one) => readFileSync(`/proc/${one}/cmdline`, "utf8").includes(`quorumfs-${name}.js`)),
    );
  }

  /** Stops one of its processes until the result is disposed of. */
  pause(name: ProcessName): Disposable {
    const pid = this.pidOf(name);
    process.kill(pid, "SIGSTOP");
    return { [Symbol.dispose]: () => void process.kill(pid, "SIGCONT") };
  }

  /** Boots on an empty directory until `isFarEnough` resolves, and stops with the real one back in place. */
  async bootWithoutVolume(isFarEnough: () => Promise<void>, environment = {}): Promise<void> {
    await this.stop();
    renameSync(this.data, `${this.data}.real`);
    this.start({ environment });
    await isFarEnough();
    await this.stop();
    rmSync(this.data, { recursive: true });
    renameSync(`${this.data}.real`, this.data);
  }
}

/** Machines on loopback that share a secret. */
class Site {
  readonly directory = mkdtempSync(join(tmpdir(), "quorumfs-health-"));
  readonly machines: Machine[] = [];
  readonly #volumes: FreezableVolume[] = [];
  readonly #secretFile = join(this.directory, "secret");
  #endpoints: readonly string[] = [];
  #admin: QuorumFs | undefined;

  async create(count: number): Promise<void> {
    writeFileSync(this.#secretFile, ClusterSecret.generate(systemRandom()), { mode: 0o600 });
    const first = await freePorts({ host: "127.0.0.1", count: count * portsEach, random: systemRandom() });
    const ports = Array.from({ length: count }, (_, index) => first + index * portsEach);
    this.#endpoints = ports.map((port) => `127.0.0.1:${port}`);
    const args = [`--secret-file=${this.#secretFile}`, ...(count > 1 ? [`--peers=${this.#endpoints.join()}`] : [])];
    for (const port of ports) this.machines.push(new Machine({ directory: this.directory, port, args }));
  }

  /** @returns undefined where the tests that freeze it are skipped */
  mount(path: string): FreezableVolume | undefined {
    const volume = freezableVolume(path);
    if (volume) this.#volumes.push(volume);
    return volume;
  }

  thaw(): void {
    for (const volume of this.#volumes) volume.thaw();
  }

  async logIn(): Promise<QuorumFs> {
    await Promise.all(this.machines.map((machine) => machine.ready()));
    const login = await logIn(this.#endpoints[0], ClusterSecret.read(this.#secretFile).key);
    writeFileSync(join(this.directory, "login.json"), formatLogin({ ...login, endpoints: this.#endpoints }), {
      mode: 0o600,
    });
    return (this.#admin = await connect({ endpoints: this.#endpoints, login }));
  }

  async quorumfs(...args: readonly string[]): Promise<{ code: number; said: string }> {
    const environment = { QUORUMFS_LOGIN: join(this.directory, "login.json") };
    const { code, stdout, stderr } = await runAsUser(
      this.directory,
      ["-e", this.#endpoints.join(), ...args],
      environment,
    );
    return { code, said: stdout + stderr };
  }

  async close(): Promise<void> {
    this.thaw();
    await this.#admin?.close();
    await Promise.all(this.machines.map((machine) => machine.stop()));
    for (const volume of this.#volumes) volume.remove();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

describe("one machine", () => {
  const site = new Site();
  let machine: Machine;
  let admin: QuorumFs;
  let volumes: Record<"chunks" | "records", FreezableVolume | undefined>;

  beforeAll(async () => {
    await site.create(1);
    [machine] = site.machines;
    const metadata = join(site.directory, "metadata");
    volumes = { chunks: site.mount(join(machine.data, "datanode")), records: site.mount(metadata) };
    machine.start({ args: [`--metadata-dir=${metadata}`] });
    admin = await site.logIn();
  });
  afterEach(() => site.thaw());
  afterAll(() => site.close());

  const isGatewayFaulty = async () => (await admin.gateways.list()).some(({ fault }) => fault);

  testOnLoopDevice(
    "that is only read reports a disk of chunks that hangs, and is ready again after the thaw",
    async () => {
      await machine.put("a");
      volumes.chunks.freeze();
      await machine.get("a");
      await machine.untilAll(/^503 .*(hangs|down)/);
      await machine.expectAlive();
      expect(await machine.ask(181, "/minio/health/cluster/read")).toMatch(/^200/);
      expect(await machine.get("a")).toBe("a");
      expect(await machine.ask(101, "/metrics")).toMatch(/^quorumfs_datanode_disk_fault\S* 1$/m);
      expect(await machine.ask(180, "/metrics")).toMatch(/^quorumfs_s3_can_serve.*"writes".* 0$/m);
      await until("the gateway has reported", isGatewayFaulty);
      const hangs = expect.stringMatching(/the disk of \S+chunks hangs/);
      const status = await site.quorumfs("status");
      expect(status).toEqual({ code: 1, said: hangs });
      expect(status.said).toMatch(/gateway .* cannot serve/);
      expect(await site.quorumfs("doctor", "--no-disk")).toEqual({ code: 1, said: hangs });
      expect(await site.quorumfs("wait", "--in-sync", "--timeout=3s")).toEqual({ code: 4, said: hangs });

      volumes.chunks.thaw();
      await machine.ready();
      await machine.put("b");
      await until("the gateway has reported again", async () => !(await isGatewayFaulty()));
      await until("status is content", async () => (await site.quorumfs("status")).code === 0);
    },
  );

  testOnLoopDevice("whose records hang under a write is not ready, and nothing is restarted", async () => {
    await site.quorumfs("wait", "--in-sync", "--timeout=3m");
    volumes.records.freeze();
    const writing = machine.put("c").catch(() => undefined);
    await machine.untilAll(/^503/);
    await machine.expectAlive();
    expect(await site.quorumfs("status")).toEqual({
      code: 1,
      said: expect.stringMatching(/DataNode 1 .*is down: .*hangs/),
    });

    volumes.records.thaw();
    await writing;
    await machine.ready();
    await machine.put("d");
  });

  testOnLinux(
    "with separate processes is not ready while its gateway hangs, but needs no SuperNode to be ready again",
    async () => {
      await machine.stop();
      machine.start({ args: [`--metadata-dir=${join(site.directory, "metadata")}`, "--no-one-process"] });
      await machine.ready();
      using _superNode = machine.pause("supernode");
      {
        using _gateway = machine.pause("s3");
        await until("it is not ready", async () =>
          /^503 .*gateway: it does not answer/.test(await machine.ask(90, "/readyz")),
        );
        expect(await machine.ask(90, "/healthz")).toMatch(/^200/);
      }
      await machine.ready();
      await machine.put("without-a-supernode");
    },
  );
});

// A start costs much, so each test continues where the last one ended.
describe("three machines", () => {
  const site = new Site();
  let [first, second, third]: Machine[] = [];
  let volume: FreezableVolume | undefined;
  let admin: QuorumFs;
  let lockedKey: string;

  const threeVoters = () =>
    until("three SuperNodes vote", async () => {
      const all = await admin.superNodes.list().catch(() => []);
      return all.length === 3 && all.every(({ role, state }) => role === "voter" && state === "up");
    });
  const expectFirstServes = async (key: string): Promise<void> => {
    await first.putWithRetries(key, largeBody(key));
    for (const one of [key, "large"]) {
      let body;
      await until(`its gateway serves ${one}`, async () => (body = await first.get(one)));
      expect(body).toBe(largeBody(one));
    }
  };
  const expectWhole = async (machine: Machine, key: string): Promise<void> => {
    await machine.ready();
    await machine.put(key);
    expect(await machine.get("kept")).toBe("kept");
    await threeVoters();
    expect(await site.quorumfs("wait", "--in-sync", "--timeout=3m")).toMatchObject({ code: 0 });
  };

  beforeAll(async () => {
    await site.create(3);
    [first, second, third] = site.machines;
    volume = site.mount(first.data);
    first.start();
    second.start();
    third.start({ environment: smallPool });
    admin = await site.logIn();
    await threeVoters();
    await first.put("kept");
    await first.put("large", largeBody("large"));
  });
  afterEach(() => site.thaw());
  afterAll(() => site.close());

  test("let any one of them stop, but not two", async () => {
    const check = "/minio/health/cluster?maintenance=true";
    await until("the first may stop", async () => (await first.ask(181, check)).startsWith("200"));
    expect(await site.quorumfs("node", "may-stop", "1", "2")).toEqual({
      code: 4,
      said: expect.stringContaining("quorum"),
    });
  });

  testOnLoopDevice("route around the one whose volume hangs, which is in sync only once it has caught up", async () => {
    const frozenNode = async () =>
      (await admin.nodes().catch(() => [])).find(({ machine }) => first.data.endsWith(`-${machine?.slice(1)}`));
    volume.freeze();
    // More chunks than the thread pool has threads. The gateway needs one for DNS.
    const puts = Array.from({ length: 40 }, (_, index) => second.put(`chunk-${index}`, largeBody("a")));
    const settled = Promise.allSettled(puts);
    await until("the node is down", async () => (await frozenNode())?.fault !== undefined);
    await settled;
    await first.order("lookup");
    const keys = Array.from({ length: 8 }, (_, index) => `missed-${index}`);
    for (const key of keys) await second.putWithRetries(key);
    await expectFirstServes("around-the-volume");
    await until("its machine is not ready", async () => (await first.ask(90, "/readyz")).startsWith("503"));
    await second.ready();
    // On busy processors, the two others may elect a leader again. It knows that the node is down, but not why.
    await until("the doctor reports the node", async () => {
      if ((await frozenNode())?.state !== "down") return false;
      const report = await site.quorumfs("doctor", "--no-disk");
      const node = await frozenNode();
      if (node?.state !== "down") return false;
      expect(report).toEqual({ code: 1, said: expect.stringContaining(node.fault ? "hangs" : "has been down") });
      return true;
    });

    volume.thaw();
    await until("the node is in sync", async () => (await frozenNode())?.load?.sync?.state === "in_sync");
    for (const key of keys) {
      let votes;
      await until("all replicas answer in time", async () => {
        ({ votes } = await admin.explain(`uploads/${key}`));
        return votes.every(({ failure }) => failure === undefined);
      });
      expect(votes).toMatchObject(Array(3).fill({ copy: { version: expect.any(Number) } }));
    }
    await first.ready();
  });

  // A frozen volume still answers reads. A disk that does not would stop the thread that has the stores.
  testOnLinux("serve through the gateway of one whose stores block their thread", async () => {
    // A role that has failed, as it may on the frozen volume, has left the thread.
    if (first.program?.stderr.includes("server.process-exited")) {
      await first.stop();
      first.start();
      await first.ready();
    }
    expect(first.children).toHaveLength(hasStorageThread ? 0 : 1);
    {
      await using _storage = await first.blockStorage();
      await expectFirstServes("around-the-thread");
    }
    await first.ready();
  });

  testOnThread("lose no upload if that thread crashes, and run its roles apart if the process survives", async () => {
    const stored: string[] = [];
    let hasAborted = false;
    void first.program?.ended.then(() => (hasAborted = true));
    const hasCrashed = () => hasAborted || /process-exited process=datanode .*on purpose/.test(first.program?.stderr);
    const upload = async (writer: string) => {
      for (let count = 0; count < 200 && !hasCrashed(); count += 1) {
        const key = `${writer}-${count}`;
        await first.put(key, largeBody(key)).then(
          () => stored.push(key),
          () => undefined,
        );
      }
    };
    const uploads = Promise.all(["a", "b", "c"].map(upload));
    await until("some are stored", () => stored.length > 5);
    await first.order("crash");
    await until("it has crashed", hasCrashed);
    await uploads;
    // Node.js aborts if a new HTTP/2 stream arrives while the thread ends. A restart policy then takes over.
    if (hasAborted) first.start();
    await expectWhole(first, "after-a-crash");
    expect(first.children).toHaveLength(hasAborted ? 0 : 2);
    for (const key of stored) expect(await first.get(key)).toBe(largeBody(key));
  });

  // Where there is a thread, its crash has the same effect.
  if (!hasStorageThread) {
    testOnLinux("run the roles of one apart after a crash of their child process", async () => {
      process.kill(first.pidOf("storage"), "SIGKILL");
      for (const role of ["supernode", "datanode"]) await first.program?.said(`process-exited process=${role}`);
      await expectWhole(first, "after-a-kill");
      expect(first.children).toHaveLength(2);
    });
  }

  testOnLinux("end the child process of one that is killed", async () => {
    const orphan = third.pidOf("storage");
    expect(isAlive(orphan)).toBe(true);
    third.program?.signal("SIGKILL");
    await until("it has followed the server", () => !isAlive(orphan));
  });

  testOnLinux("end the child process of one that is stopped while that hangs, after a boot without its volume", () =>
    third.bootWithoutVolume(async () => {
      await third.ready();
      await threeVoters();
      const hanging = third.pidOf("storage");
      process.kill(hanging, "SIGSTOP");
      third.program?.signal("SIGTERM");
      expect(await third.program?.ended).toMatchObject({ code: 0 });
      expect(isAlive(hanging)).toBe(false);
    }, smallPool),
  );

  testOnLinux("mend its gateway, its DataNode and its SuperNode when the volume is back", async () => {
    third.start();
    await expectWhole(third, "after-a-boot");
  });

  soakTest("do so too if that boot was cut short while files were moving", async () => {
    await third.bootWithoutVolume(() => until("files move", async () => (await admin.status()).change !== undefined));
    third.start();
    await expectWhole(third, "after-a-short-boot");
  });

  soakTest("do so too if no SuperNode answers when the volume is back", async () => {
    await third.bootWithoutVolume(() => third.ready());
    await Promise.all([first.stop(), second.stop()]);
    third.start();
    await third.program?.said("s3.started");
    first.start();
    second.start();
    await expectWhole(third, "after-a-late-start");
  });

  testOnLinux("keep the DataNode of one running when its SuperNode is removed", async () => {
    const { children } = second;
    await threeVoters();
    await admin.superNodes.remove(second.address);
    await second.program?.said("process-left process=supernode");
    await second.ready();
    await second.expectAlive();
    expect(second.children).toEqual(children);
    second.program?.signal("SIGTERM");
    expect(await second.program?.ended).toMatchObject({ code: 0 });
  });

  test("stay ready without one of them, but let no other stop", async () => {
    await second.stop();
    await first.ready();
    for (const check of ["cluster", "cluster/read"])
      expect(await first.ask(181, `/minio/health/${check}?maintenance=true`)).toMatch(/^412/);
    await first.putWithRetries("two-of-three");
  });

  test("report a gateway that an operator has locked out", async () => {
    const keys = (await admin.keys.list()).filter(({ name, enabled }) => enabled && name.startsWith("gateway-"));
    lockedKey = keys.reduce((a, b) => (a.createdAt > b.createdAt ? a : b)).name;
    await admin.keys.disable(lockedKey);
    await third.untilAll(/^503 .*refuses this gateway's certificate or key/);
    await first.ready();
  });

  test("are not ready without two of them, until one returns", async () => {
    await third.stop();
    await first.untilAll(/^503 .*too few DataNodes answer/);
    expect(await first.ask(181, "/minio/health/cluster/read")).toMatch(/^503/);
    expect(await first.ask(90, "/healthz")).toMatch(/^200/);
    // The other machine has left so recently that nobody may be able to stand in for it.
    third.start({ args: ["--witness-wait=2s"] });
    await first.ready();
  });

  test("keep that gateway locked out after its restart, until its key is enabled", async () => {
    await third.program?.said("tls.locked-out");
    await third.untilAll(/^503 .*refuses this gateway's certificate or key/);
    await admin.keys.enable(lockedKey);
    await third.ready();
  });

  testOnThread("end one that is stopped while its thread hangs", async () => {
    await third.order("block");
    third.program?.signal("SIGTERM");
    await first.stop();
    expect(await third.program?.ended).toMatchObject({ signal: "SIGKILL" });
    expect(third.program?.stderr).toContain("its thread hangs");
  });
});
