import { expect, test } from "@jest/globals";
import { parseSettings } from "@quorumfs/service/settings";
import { serverConfigOf } from "../src/config.js";
import { flags } from "../src/flags.js";
import { prepareLaunch } from "../src/launcher.js";
import { faultsPerMapping, planMachine, usualFacts } from "../src/plan.js";
import { runsOnMachine } from "../src/readiness.js";
import { dataNodeSettings, gatewaySettings, superNodeSettings } from "../src/role-settings.js";

const machine = { name: "n2", addresses: ["127.0.0.1", "10.0.0.12", "fd00::12"] };

async function configOf(line: string, environment = {}, name = machine.name, hosts = {}) {
  const binary = { name: "server", description: "", version: "", settings: flags, examples: [] };
  const parsed = await parseSettings(binary, line.split(" ").filter(Boolean), environment);
  return serverConfigOf(parsed.values, { ...machine, name, resolved: new Map(Object.entries(hosts)) });
}

test.each([
  ["", "127.0.0.1", "127.0.0.1"],
  ["--listen 0.0.0.0", "n2", "0.0.0.0"],
  ["--host 0.0.0.0", "n2", "0.0.0.0"],
  ["--peers 10.0.0.11,10.0.0.12", "10.0.0.12", "10.0.0.12"],
  ["--peers n1.example.com,N2.example.com", "n2.example.com", "0.0.0.0"],
  ["--peers [fd00::1],[fd00::2] --host fd00::2", "fd00::2", "fd00::2"],
  ["--peers 10.0.0.11 --host 10.0.0.14", "10.0.0.14", "10.0.0.14"],
])("with %j, the machine is %s and listens on %s", async (line, host, listen) => {
  expect(await configOf(`--secret-file s ${line}`)).toMatchObject({ self: { host }, listen });
});

test.each([
  ["--peers a,b", { a: ["10.0.0.11"], b: ["10.0.0.12"] }, "b", "0.0.0.0"],
  ["--peers a,b", { a: [], b: ["127.0.1.1"] }, "b", "0.0.0.0"],
  ["--peers a,b", { a: ["fd00::11"], b: ["fd00::12"] }, "b", "::"],
  ["--peers n2.east,n2.west", { "n2.east": ["10.0.0.11"], "n2.west": ["10.0.0.12"] }, "n2.west", "0.0.0.0"],
  ["--peers n1,n2", { n1: ["10.0.0.12"], n2: ["10.0.0.13"] }, "n1", "0.0.0.0"],
  ["--peers n1,n2", { n1: ["10.0.0.12"], n2: ["10.0.0.12"] }, "n2", "0.0.0.0"],
  ["--peers n1,n2", { n1: ["192.0.2.1"], n2: ["192.0.2.2"] }, "n2", "0.0.0.0"],
  ["--listen 0.0.0.0", { n2: ["10.0.0.12"] }, "n2", "0.0.0.0"],
  ["--listen 0.0.0.0", { n2: [] }, "127.0.0.1", "0.0.0.0"],
  ["--listen 0.0.0.0", { n2: ["10.0.0.99"] }, "127.0.0.1", "0.0.0.0"],
  ["--listen 0.0.0.0", { n2: ["fd00::12"] }, "127.0.0.1", "0.0.0.0"],
])("with %j and the names %j, the machine n2 is %s and listens on %s", async (line, hosts, host, listen) => {
  expect(await configOf(`--secret-file s ${line}`, {}, "n2", hosts)).toMatchObject({ self: { host }, listen });
});

test("a machine to which two of the names lead does not guess", async () => {
  const hosts = { a: ["10.0.0.12"], b: ["127.0.0.1"] };
  await expect(configOf("--peers a,b,c --secret-file s", {}, "n2", hosts)).rejects.toThrow("a and b could each be");
});

test.each([
  ["--peers n1,n2", "to grow a single machine, copy the file `secret`"],
  ["--peers n1 --host n2", "needs --secret-file"],
  ["--peers n1,n3 --secret-file s", "name it with --host"],
  ["--peers n1,n2,n1:7000 --secret-file s", "lists n1:7000 twice"],
  ["--peers http://n2", "HOST or HOST:PORT"],
  ["--host n2:7000", "without a port"],
  ["--replicas 3", "number of machines, 1"],
  ["--supernodes 2", "1, 3 or 5"],
  ["--access-key app", "must be given together"],
  ["--buckets Big", "Big"],
  ["--insecure", "unknown argument"],
])("%s is refused", async (line, message) => {
  await expect(configOf(line)).rejects.toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining(message),
  });
});

test.each([
  ["", {}, "here here here"],
  ["--metadata-dir ssd", {}, "here here here"],
  ["", { isMemoryScarce: true, hasLargePool: false }, "here here here"],
  ["", { hasSeveralStores: true }, "here children here"],
  ["--no-one-process", {}, "child child child"],
  ["--processes 2", {}, "child children child"],
  ["--disks a,b,c,d", {}, "here children here"],
  ["--disks a,b,c,d", { isMemoryScarce: true }, "here children here"],
  ["--disks a,b,c,d", { hasLargePool: false }, "child children child"],
  ["--disks a,b --data-dir a/_server/work", {}, "child children child"],
  ["--disks a,b --no-one-process", {}, "child children child"],
  ["--peers n1,n2", {}, "thread thread here"],
  ["--peers n1,n2", { isMemoryScarce: true }, "shared-child shared-child here"],
  ["--peers n1,n2", { hasLargePool: false }, "shared-child shared-child here"],
  ["--peers n1,n2", { faultsPerMapping: false }, "shared-child shared-child here"],
  ["--peers n1,n2 --one-process", {}, "here here here"],
  ["--peers n1,n2 --no-one-process", {}, "child child child"],
  ["--peers n1,n2 --processes 2", {}, "child children child"],
  ["--peers n1,n2 --metadata-dir ssd", {}, "child thread here"],
  ["--peers n1,n2 --disks a,b", {}, "thread children here"],
  ["--peers n1,n2 --supernodes 1", {}, "none thread here"],
  ["--peers n1,n2 --supernodes 1", { hasSuperNodeStore: true }, "thread thread here"],
])("with %j and %j, the isolations of SuperNode, DataNodes and gateway are: %s", async (line, facts, isolations) => {
  const plan = planMachine(await configOf(`--secret-file s ${line}`), { ...usualFacts, ...facts });
  const isolationOf = (name: string) => plan.find(({ role }) => role === name)?.isolation ?? "none";
  expect(["supernode", "datanode", "s3"].map(isolationOf).join(" ")).toBe(isolations);
});

test("the plan names each role's disks, and keeps a role that has failed away from the others", async () => {
  expect(planMachine(await configOf("--data-dir /d --disks /a,/b"), usualFacts)).toMatchObject([
    { role: "supernode", directories: ["/d/supernode"], isolationAfterFailure: "child" },
    { role: "datanode", directories: ["/a", "/b"], isolationAfterFailure: "children" },
    { role: "s3", directories: ["/d/s3"], isolationAfterFailure: "child" },
  ]);
});

test.each([
  ["linux", "5.14.0-427.el9.x86_64", false],
  ["linux", "6.6.87", false],
  ["linux", "6.7-rc1", true],
  ["linux", "6.12.38+deb13-amd64", true],
  ["linux", "7.0.0", true],
  ["darwin", "24.1.0", false],
])("on %s %s, a second thread may be in the gateway's process: %s", (platform, kernel, expected) => {
  expect(faultsPerMapping(platform, kernel)).toBe(expected);
});

test("in a container without a name, only the DataNodes use its id, and those with a former id are still its own", async () => {
  const config = await configOf("--listen 0.0.0.0", {}, "0123456789ab");
  const settings = [superNodeSettings, dataNodeSettings, gatewaySettings].flatMap((of) =>
    Object.entries(of(config, {})),
  );
  expect(settings.filter(([, value]) => String(value).includes("0123456789ab"))).toEqual([
    ["advertise", "0123456789ab:7001"],
  ]);
  const isOwn = (address: string) => runsOnMachine(config.self, { address });
  expect(["0123456789ab:7001", "ba9876543210:7002", "n3:7001"].map(isOwn)).toEqual([true, true, false]);
});

test("each process gets the settings that are meant for it, and no secret is printed", async () => {
  const config = await configOf("--processes 2 --no-direct-io --domain a --domain b --dead-after 1h", {
    QUORUMFS_ALLOW_HTTP: "true",
    QUORUMFS_ACCESS_KEY: "app",
    QUORUMFS_SECRET_KEY: "not-to-be-printed",
  });
  expect(config.passedOn).toEqual({
    supernode: ["--dead-after=1h"],
    datanode: ["--processes=2", "--direct-io=false"],
    s3: ["--allow-http=true", "--domain=a", "--domain=b"],
  });
  expect(dataNodeSettings(config)).toMatchObject({ processes: "2", "direct-io": false });
  expect(gatewaySettings(config)).toMatchObject({ "allow-http": true, domain: ["a", "b"] });
  expect(JSON.stringify(config)).not.toContain("not-to-be-printed");
});

test("passes --replicas to the SuperNode only when founding, since the number may change later", async () => {
  const config = await configOf("--peers n1,n2,n3,n4 --secret-file s");
  expect(superNodeSettings(config, { isFounding: true })).toHaveProperty("replicas", 3);
  expect(superNodeSettings(config, { isFounding: false })).not.toHaveProperty("replicas");
});

test("a machine whose authority is being replaced does not pass the replicas of a new cluster", async () => {
  const config = await configOf("--disks a,b,c");
  const replicasWith = async (clusterId: string) => {
    const directory = {
      clusterId,
      secretFile: "s",
      hasSuperNodeStore: true,
      isEnrolled: () => false,
      has: () => false,
    };
    return (await prepareLaunch("supernode", { config, directory }, new AbortController().signal).values).replicas;
  };
  expect(await replicasWith("")).toBe(3);
  expect(await replicasWith("known")).toBeUndefined();
});

test.each(["capacity", "cache-dir", "data-dir", "disks"])("--no-%s is refused, since that setting is a text", (name) =>
  expect(configOf(`--no-${name}`)).rejects.toThrow(`--${name} takes a value`),
);
