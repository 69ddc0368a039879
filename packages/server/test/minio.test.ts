/** MinIO's command line and variables, as far as they are decided before anything starts. */
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { checkSettings, parseSettings } from "@quorumfs/service/settings";
import { dataNodeSettings, gatewaySettings, superNodeSettings } from "../src/role-settings.js";
import { checkRoles } from "../src/check-roles.js";
import { serverConfigOf } from "../src/config.js";
import { formatServerCopy } from "../src/disks/server-copy.js";
import { flags } from "../src/flags.js";
import { joinCommand } from "../src/join-command.js";
import { systemFiles } from "../src/minio/adapters/system-files.js";
import { expandRanges, parseMinioCommand } from "../src/minio/command.js";
import { translateMinio } from "../src/minio/settings.js";

const root = mkdtempSync(join(tmpdir(), "quorumfs-minio-"));
const namedKey = `main:${"Ab".repeat(21)}A=`;
const contents = {
  kms: `${namedKey}\n`,
  user: "ada\n",
  password: "from a file\n",
  env: '# comment\nexport MINIO_ROOT_USER="grace"\nMINIO_ROOT_PASSWORD=a=b=c=d=e\n',
  "certs/public.crt": "",
  "certs/private.key": "",
  "certs/CAs/ours.crt": "",
  "certs/other.example/public.crt": "",
  "half/public.crt": "",
  "old2/.minio.sys/format.json": "{}",
  "folders/full/file": "",
  "folders/in-git/.gitkeep": "",
  "ours/cluster-id": "1",
  "several/_server/files": "",
  "swapped/disk2/_server/files": "",
  "refilled/disk1/_server/files": "",
  "refilled/disk2/_server/data/cluster-id": "1",
  "before1/_quorumfs/cluster-id": "1",
};
function write(name: string, text: string): void {
  mkdirSync(dirname(join(root, name)), { recursive: true });
  writeFileSync(join(root, name), text);
}
for (const [name, text] of Object.entries(contents)) write(name, text);
for (const name of ["empty", "lost+found", ".snapshots"]) mkdirSync(join(root, "folders", name));
afterAll(() => rmSync(root, { recursive: true }));

const user = "ROOT_USER=admin ROOT_PASSWORD=password";

/** In both texts, `~` is the directory of this test. The variables are without `MINIO_`. */
async function configOf(line: string, variables = user) {
  const words = (text: string) => text.replaceAll("~", root).match(/\S+/g) ?? [];
  const given = Object.fromEntries(words(variables).map((pair) => `MINIO_${pair}`.split(/=(.*)/).slice(0, 2)));
  const command = parseMinioCommand(words(line));
  // A test cannot mount disks.
  const files = { ...systemFiles, volumeOf: (path: string) => Number(/disk(\d)$/.exec(path)?.[1] ?? 0) };
  const context = { environment: given, files, homeDirectory: root, anyHost: "0.0.0.0" };
  const { environment, origins, minio } = translateMinio(command, context);
  const binary = { name: "server", description: "", version: "", settings: flags, examples: [] };
  const parsed = await parseSettings(binary, command.ourArgs, environment, origins);
  const machine = { name: "minio2", addresses: [] };
  const config = checkSettings(flags, parsed, (values) => checkRoles(serverConfigOf(values, machine, minio)));
  const asFlags = (settings: object) =>
    Object.entries(settings).flatMap(([name, value]) =>
      value === "" || flags[name]?.secret ? [] : [value].flat().map((item) => `--${name}=${item}`),
    );
  const supernode = asFlags(superNodeSettings(config, { isFounding: false, secretFile: "s" }));
  return { ...config, minio, s3: asFlags(gatewaySettings(config)), supernode };
}

test.each([
  ["server ~/data --address :9100 --console-address :9101", ""],
  ["minio server --address=:9100 -console-address=:9101 ~/data", "ADDRESS=:1"],
  ["--quiet --address :9100 server --log-format json ~/data --console-address :9101", ""],
  ["server", "VOLUMES=~/data ADDRESS=:9100 CONSOLE_ADDRESS=:9101"],
  ["server ~/data", "API_PORT_NUMBER=9100 CONSOLE_PORT_NUMBER=9101"],
])("%s with %j opens S3 and the console over HTTP, and no other port", async (line, variables) => {
  const { s3, supernode, ...config } = await configOf(line, `${user} ${variables}`);
  expect(config).toMatchObject({
    dataDirectory: `${root}/data/_quorumfs`,
    listen: "127.0.0.1",
    minio: { notices: [] },
  });
  expect(s3).toEqual(
    expect.arrayContaining([
      "--host=0.0.0.0",
      "--port=9100",
      "--allow-http=true",
      "--public-url=http://127.0.0.1:9100",
    ]),
  );
  expect(supernode).toEqual(
    expect.arrayContaining(["--console-host=0.0.0.0", "--console-port=9101", "--console-allow-http=true"]),
  );
});

test.each(["", "--host server", "--data-dir server --config file"])("%j is not MinIO's command", (line) => {
  expect(parseMinioCommand(line.match(/\S+/g) ?? [])).toBeUndefined();
});

test.each([
  ["new", "disk1"],
  ["swapped", "disk2"],
  ["refilled", "disk2"],
])("one of several machines, whose first disk is %s, has its data directory on %s", async (state, disk) => {
  expect(await configOf(`server http://minio{1...4}~/${state}/disk{1...2}`)).toMatchObject({
    dataDirectory: `${root}/${state}/${disk}/_server/data`,
    disks: [`${root}/${state}/disk1`, `${root}/${state}/disk2`],
    hasWorkingDirectory: false,
    keepsCopiesOnDisks: true,
  });
});

const copyOf = (clusterId: string, machine: string, generation = 1) =>
  formatServerCopy({ clusterId, generation, isAlone: false, files: { "datanode/machine": machine } });
const driveFiles = {
  own: { "_server/files": copyOf("1", "a") },
  home: { "_server/files": copyOf("1", "a"), "_server/data/cluster-id": "1" },
  foreign: { "_server/files": copyOf("2", "b", 9) },
  foreignHome: { "_server/files": copyOf("2", "b", 9), "_server/data/cluster-id": "2" },
  peerHome: { "_server/files": copyOf("1", "b", 9), "_server/data/cluster-id": "1" },
  adoptedHome: {
    "_server/files": copyOf("1", "a"),
    "_server/data/cluster-id": "1",
    "_server/data/_server/files": copyOf("1", "b"),
  },
  unreadable: { "_server/files/is-a-directory": "" },
  single: { "_quorumfs/cluster-id": "2" },
};

/** @param kinds keys of `driveFiles`, joined by dashes */
function configWithDrives(kinds: string, hosts = "http://minio{1...4}") {
  const drives = kinds.split("-").map((kind) => Object.entries<string>(driveFiles[kind]));
  for (const [index, drive] of drives.entries())
    for (const [name, text] of drive) write(`${kinds}/disk${index + 1}/${name}`, text);
  return configOf(`server ${hosts}~/${kinds}/disk{1...${drives.length}}`);
}

test.each([
  ["foreignHome-own-own", 2],
  ["foreignHome-own-home", 3],
  ["foreign-own-own", 2],
  ["peerHome-own-own", 2],
  ["adoptedHome-home-own", 2],
  ["unreadable-own", 2],
])("of the drives %s, number %d has the data directory", async (kinds, number) => {
  expect((await configWithDrives(kinds)).dataDirectory).toBe(`${root}/${kinds}/disk${number}/_server/data`);
});

test.each([
  ["has joined", ["control"], 2],
  ["is still joining", ["control", "joining"], 1],
  ["has never started", [], 1],
])("a drive is back, and the SuperNode of the rebuilt directory %s", async (_, names, number) => {
  const drives = `returned-${names.length}/disk`;
  for (const [index, ofSuperNode] of [["control"], names].entries()) {
    const home = `${drives}${index + 1}/_server/data`;
    for (const name of ["cluster-id", ...ofSuperNode.map((one) => `supernode/${one}`)]) write(`${home}/${name}`, "1");
    utimesSync(join(root, home), index, index);
  }
  const { dataDirectory, minio } = await configOf(`server http://minio{1...4}~/${drives}{1...2}`);
  expect(dataDirectory).toBe(`${root}/${drives}${number}/_server/data`);
  expect(minio.notices).toContainEqual(expect.stringContaining(`disk${3 - number}/_server/data is left over`));
});

test.each([
  ["foreignHome-own", undefined],
  ["peerHome-own", undefined],
  ["own-own-single", undefined],
  ["own-own-single", ""],
])("the drives %s stop the start, so that the foreign one is not served", async (kinds, hosts) => {
  await expect(configWithDrives(kinds, hosts)).rejects.toThrow(/belong to different (clusters|machines)/);
});

test("with certificates, other machines must use HTTPS", async () => {
  const { s3, supernode, minio } = await configOf("server ~/data -S ~/certs");
  expect(s3).toContain(`--tls-cert=${root}/certs/public.crt`);
  expect(supernode).toContain(`--console-key=${root}/certs/private.key`);
  expect(s3).toContain(`--tls-cert-dir=${root}/certs`);
  expect(supernode).toContain(`--console-cert-dir=${root}/certs`);
  expect([...s3, ...supernode].join(" ")).not.toContain("allow-http");
  expect(minio.notices).toEqual([expect.stringContaining("NODE_EXTRA_CA_CERTS")]);
});

test.each([
  ["DOMAIN=a.example.com,b.example.com", "--domain=b.example.com"],
  ["API_CORS_ALLOW_ORIGIN=https://app.example.com", "--cors-origin=https://app.example.com"],
  ["API_CORS_ALLOW_ORIGIN=https://*.example.com", "--cors-origin=https://*.example.com"],
  ["DOMAIN=localhost:9000,my_store:9000", "--domain=my_store"],
  ["API_CORS_ALLOW_ORIGIN=https://App.example.com:443/", "--cors-origin=https://app.example.com"],
  ["API_CORS_ALLOW_ORIGIN=https://*.example.com/", "--cors-origin=https://*.example.com"],
  ["API_CORS_ALLOW_ORIGIN=*", "--cors-origin=*://*"],
  ["REGION_NAME=eu-west-1", "--region=eu-west-1"],
  ["SERVER_URL=https://s3.example.com", "--public-url=https://s3.example.com"],
  ["API_STALE_UPLOADS_EXPIRY=24h", "--abandon-uploads=24h"],
  ["API_STALE_UPLOADS_EXPIRY=90m", "--abandon-uploads=90min"],
  ["PROMETHEUS_AUTH_TYPE=public", "--minio-metrics=public"],
  ["BROWSER=off", "--console-port=off"],
  ["BROWSER_REDIRECT_URL=https://ui.example.com", "--console-url=https://ui.example.com"],
  ["BROWSER=F", "--console-port=off"],
  ["CONSOLE_ADDRESS=localhost:9001 BROWSER_REDIRECT_URL=https://ui.example.com", "--console-name=ui.example.com"],
])("%s becomes %s", async (variables, flag) => {
  const { s3, supernode, minio } = await configOf("server ~/data", `${user} ${variables}`);
  expect([...s3, ...supernode]).toContain(flag);
  expect(minio.notices).toEqual([]);
});

test("--config-dir does not hide the certificates in the home directory", () => {
  for (const name of ["public.crt", "private.key"]) write(`home/.minio/certs/${name}`, "");
  const context = { environment: {}, files: systemFiles, homeDirectory: `${root}/home`, anyHost: "::" };
  const command = parseMinioCommand(["server", `${root}/data`, "--config-dir", `${root}/config`]);
  expect(translateMinio(command, context).minio.scheme).toBe("https");
});

test("a wrong region or expiry is named, and does not stop the start", async () => {
  const { minio } = await configOf("server ~/data", `${user} REGION="eu-west-1" API_STALE_UPLOADS_EXPIRY=soon`);
  expect(minio.notices).toEqual(Array(2).fill(expect.stringContaining("is ignored: write it like")));
});

test("a mistyped MINIO_PROMETHEUS_AUTH_TYPE is named, and opens nothing", async () => {
  const { s3, minio } = await configOf("server ~/data", `${user} BROWSER=off PROMETHEUS_AUTH_TYPE="public"`);
  expect(s3).not.toContain("--minio-metrics=public");
  expect(minio.notices).toEqual([expect.stringContaining("neither jwt nor public")]);
});

test("what is no domain or origin is named, and opens nothing", async () => {
  const variables = "DOMAIN=https://example.com API_CORS_ALLOW_ORIGIN=example.com,https://example.com/app";
  const { s3, minio } = await configOf("server ~/data", `${user} ${variables}`);
  expect(s3.filter((flag) => /^--(domain|cors)/.test(flag))).toEqual(["--cors-origin=none"]);
  expect(minio.notices).toEqual(Array(3).fill(expect.stringMatching(/ in MINIO_\w+ is ignored/)));
});

test.each([
  ["", "minioadmin", "minioadmin"],
  [`${user} ACCESS_KEY_FILE=~/user SECRET_KEY_FILE=~/password`, "ada", "from a file"],
  ["ROOT_USER_FILE=~/user ROOT_PASSWORD_FILE=~/password CONFIG_ENV_FILE=~/env", "grace", "a=b=c=d=e"],
  ["ACCESS_KEY=old SECRET_KEY=old-secret", "old", "old-secret"],
  [`${user} ACCESS_KEY=old SECRET_KEY=old-secret`, "admin", "password"],
  [`${user} ROOT_USER_FILE=~/user ROOT_PASSWORD_FILE=~/password`, "ada", "from a file"],
  [`${user} CONFIG_ENV_FILE=~/env`, "grace", "a=b=c=d=e"],
])("with %j, the root user is %s", async (variables, accessKey, password) => {
  const { minio } = await configOf("server ~/data", variables);
  expect([minio.root.accessKey, minio.root.secretKey.reveal()]).toEqual([accessKey, password]);
  expect(minio.notices).toEqual(variables === "" ? [expect.stringContaining("minioadmin")] : []);
  expect(JSON.stringify(minio.root)).toContain('"secretKey":"(secret)"');
});

test.each([
  ['"long # secret"', "long # secret", 0],
  ['"long secret" # new', '"long secret" # new', 1],
  ["long#secret", "long#secret", 0],
  ["long # secret", "long # secret", 1],
])("an environment file may have comments, and its password %s is %j", async (text, password, warnings) => {
  write("commented", `MINIO_ROOT_USER=ada # me\nMINIO_BROWSER=off\t# no console\nMINIO_ROOT_PASSWORD=${text}\n`);
  const { minio, supernode } = await configOf("server ~/data", "CONFIG_ENV_FILE=~/commented");
  expect([minio.root.accessKey, minio.root.secretKey.reveal()]).toEqual(["ada", password]);
  expect(supernode).toContain("--console-port=off");
  expect(minio.notices).toHaveLength(warnings);
});

test.each([
  ["server", user, "name a directory"],
  ["gateway nas ~/data", user, "no gateway"],
  ["server ~/old{1...2}", user, "quorumfs import URL"],
  ["server ~/disk{1...2} --peers minio1,minio2,minio3", user, "each needs --data-dir"],
  ["server http://minio{1...2}~/disk{1...2}", user, "each needs --data-dir"],
  ["server ~/disk{1...2} --replicas 3", user, "number of disks, 2"],
  ["server ~/several", user, "one of several drives"],
  ["server ~/data{1..4}", user, "like {1...4}"],
  ["server ~/disk{1,2}", user, "like {1...4}"],
  ["server ~/disk1 ~/disk1/", user, "named twice"],
  ["server ~/data{1...99999999}", user, "at most 10000"],
  ["server ~/old{1...2}", user, "Only a volume is left"],
  ["server http://minio1/a http://minio2/b", user, "--peers minio1,minio2"],
  ["server http://localhost:900{1...4}/data", user, "differ in their drives or ports"],
  ["server https://minio{1...4}/data", user, "HTTPS needs public.crt"],
  ["server ~/data --certs-dir ~/half", user, "needs both"],
  ["server ~/data --address 9000", user, "HOST:PORT or :PORT"],
  ["server ~/data --console-address :9000", user, "another port"],
  ["server ~/data --config minio.yaml", user, "YAML"],
  ["server ~/data --adress :9000", user, "see --help"],
  ["server ~/data --access-key admin --secret-key password", user, "must differ"],
  ["server ~/data", "ROOT_USER=admin", "set together"],
  ["server ~/data", "ROOT_USER=ab ROOT_PASSWORD=password", "3 to 128"],
  ["server ~/data", "ROOT_USER=admin ROOT_PASSWORD=7letter", "8 to 512"],
  ["server ~/data", "ROOT_USER=admin ROOT_PASSWORD_FILE=~/missing", "does not exist"],
  ["server ~/data", "API_ROOT_ACCESS=none", "MINIO_API_ROOT_ACCESS must be on or off"],
  ["server ~/data", "BROWSER=disable", "MINIO_BROWSER must be on or off"],
  ["server ~/data", "KMS_SECRET_KEY=key:short", "MINIO_KMS_SECRET_KEY must be NAME:KEY"],
  ["server ~/data", "KMS_AUTO_ENCRYPTION=on", "needs --kms-key-file or --kms-vault"],
  ["server ~/data --kms-secret-key a:b", "", "set QUORUMFS_KMS_SECRET_KEY instead"],
  ["server ~/data", "DEFAULT_BUCKETS=site:open", "none, download, upload or public"],
  ["server ~/data", "NOTIFY_WEBHOOK_ENABLE_A=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_A must be"],
  ["server ~/data", "IDENTITY_OPENID_CONFIG_URL=https://id.example.com", "must end with"],
])("%s with %s is refused", async (line, variables, message) => {
  const error = { code: "invalid_argument", message: expect.stringContaining(message) };
  await expect(configOf(line, variables)).rejects.toMatchObject(error);
});

test.each([
  "ADDRESS=9000",
  "CONSOLE_PORT_NUMBER=9000",
  "ACCESS_KEY=ab SECRET_KEY=password",
  "SECRET_KEY=short ACCESS_KEY=admin",
  "ROOT_PASSWORD_FILE=~/user ROOT_USER=admin",
  "ROOT_USER_FILE=~/certs ROOT_PASSWORD=password",
  "SERVER_URL=s3.example.com",
  "KMS_AUTO_ENCRYPTION=on",
  "DEFAULT_BUCKETS=Big",
  "NOTIFY_WEBHOOK_ENABLE_a.b=on NOTIFY_WEBHOOK_ENDPOINT_a.b=http://hook",
  "VOLUMES=~/other",
  "SCHEME=https",
  "CONFIG=minio.yaml",
])("the refusal of %s names that variable", async (variables) => {
  await expect(configOf("server ~/data", variables)).rejects.toThrow(`MINIO_${variables.split("=")[0]}`);
});

test.each([
  "KMS_KES_ENDPOINT=https://hidden",
  "IDENTITY_LDAP_SERVER_ADDR=hidden:636",
  "POLICY_PLUGIN_URL=http://hidden",
  "WORM=on",
  "AUDIT_WEBHOOK_ENDPOINT_B=http://hidden AUDIT_WEBHOOK_ENABLE_A=off",
  "AUDIT_WEBHOOK_ENDPOINT_B=http://hidden AUDIT_WEBHOOK_ENABLE=off AUDIT_WEBHOOK_ENABLE_B=on",
])("%s stops the start, and its value is not shown", async (variables) => {
  const { message } = await configOf("server ~/data", variables).catch((error) => error);
  expect(message).toContain(`MINIO_${variables.split("=")[0]} asks for`);
  expect(message).not.toContain("hidden");
});

test.each([`KMS_SECRET_KEY=${namedKey}`, "KMS_SECRET_KEY_FILE=~/kms"])(
  "%s reaches the gateway, but not its command line or the printed settings",
  async (variable) => {
    const config = await configOf("server ~/data", `${variable} KMS_AUTO_ENCRYPTION=on`);
    const isFile = variable.includes("_FILE");
    expect(gatewaySettings(config)["kms-secret-key"]).toBe(isFile ? undefined : namedKey);
    expect(config.passedOn.s3.some((flag) => flag.startsWith("--kms-secret-key-file="))).toBe(isFile);
    expect(JSON.stringify(dataNodeSettings(config))).not.toContain(namedKey);
    expect(config.passedOn.s3).toContain("--kms-auto-encryption=true");
    expect(JSON.stringify(config)).not.toContain(namedKey);
  },
);

test("other settings are named, unless they are turned off or mean nothing", async () => {
  const named = "COMPRESSION_ENABLE=on NEW=1 NOTIFY_KAFKA_BROKERS=a PROMETHEUS_URL=a WORM=off";
  const silent =
    "UPDATE=off SERVICE_HOST=a PORT_9000_TCP=a AUDIT_PORT_514_UDP=a AUDIT_WEBHOOK_ENABLE_A=off AUDIT_WEBHOOK_ENDPOINT_A=a";
  const { minio } = await configOf("server ~/data --ftp address=:21", `${user} ${named} ${silent}`);
  const names = named.split(" ").map((pair) => `MINIO_${pair.split("=")[0]}`);
  expect(minio.notices.map((notice) => notice.split(" is ignored")[0])).toEqual(["--ftp", ...names]);
});

test.each([
  ["http://minio{1...5}~/data", "", { replicas: 3, survive: 0 }],
  ["http://minio{1...6}~/data", "", { replicas: 5, survive: 2, "survive-implied": true }],
  ["http://minio{1...6}~/data --replicas 3", "", { replicas: 3, survive: 0 }],
  ["http://minio{1...6}~/data", "STORAGE_CLASS_STANDARD=EC:1", { replicas: 3, survive: 1 }],
  ["http://minio{1...12}~/data", "STORAGE_CLASS_STANDARD=EC:4", { replicas: 9, survive: 4, "survive-implied": false }],
  ["~/disk{1...6}", "", { replicas: 3, survive: 0 }],
  ["~/disk{1...6}", "STORAGE_CLASS_STANDARD=EC:2", { replicas: 5, survive: 2 }],
  // Too few for a majority without that many: a copy of each record on all, and that much parity.
  ["http://minio{1...4}~/disk{1...4}", "STORAGE_CLASS_STANDARD=EC:4", { replicas: 4, survive: 4 }],
  ["~/disk{1...4}", "STORAGE_CLASS_STANDARD=EC:2", { replicas: 4, survive: 2, "survive-implied": true }],
  ["http://minio{1...16}~/data", "STORAGE_CLASS_STANDARD=EC:8", { replicas: 15, survive: 7 }],
])("server %s with %j founds a cluster with %j", async (line, variables, expected) => {
  const config = await configOf(`server ${line}`, `${user} ${variables}`);
  expect(superNodeSettings(config, { isFounding: true, secretFile: "s" })).toMatchObject(expected);
  // With --rebalance, a new disk must not raise the N of a cluster that exists.
  expect(config.replicas).toBe(3);
});

test.each([
  ["http://minio{1...4}~/data --replicas 3", "EC:2", "EC:2 needs --replicas 4"],
  ["http://minio{1...4}~/data --survive 2", "EC:2", /--survive 2 needs 5 machines, since .*; with 4, choose at most 1/],
  ["http://minio{1...6}~/data --replicas 3", "EC:2", "needs --replicas 5"],
  ["~/disk{1...4}", "EC:3", "EC:3 needs 6 drives; with 4, choose at most EC:2"],
  ["http://minio{1...4}~/disk{1...2}", "EC:5", "with 8, choose at most EC:4"],
  ["~/data", "EC:1", "remove the setting"],
  ["~/data", "two", "such as EC:2"],
])("server %s is refused the storage class %s", async (line, value, message) => {
  await expect(configOf(`server ${line}`, `${user} STORAGE_CLASS_STANDARD=${value}`)).rejects.toThrow(message);
});

test.each(["9001", ":9000", ":99999"])("a console that is turned off may have the address %s", async (address) => {
  const { supernode } = await configOf(`server ~/data --console-address ${address}`, `${user} BROWSER=off`);
  expect(supernode).toContain("--console-port=off");
});

test("ranges multiply, and keep their leading zeros", () => {
  expect(expandRanges("h{09...10}/d{a...b}")).toEqual(["h09/da", "h09/db", "h10/da", "h10/db"]);
});

test("the hosts of drives become peers, and of directories on one file system the first is used", async () => {
  const config = await configOf("server http://minio{1...4}:9100~/data{1...2} --secret-file s");
  expect(config.peers.map(({ host }) => host)).toEqual(["minio1", "minio2", "minio3", "minio4"]);
  expect(config).toMatchObject({ self: { host: "minio2" }, listen: "0.0.0.0", s3Port: 9100, replicas: 3 });
  expect(config.dataDirectory).toBe(`${root}/data1/_quorumfs`);
  expect(config.minio.notices).toEqual([expect.stringContaining("without parity"), expect.stringContaining("copies")]);
});

test("machines pass their secret on only if they have no secret file", async () => {
  expect(await configOf("server http://minio{1...4}~/data")).toHaveProperty("sharedRoot.accessKey", "admin");
  expect((await configOf("server http://minio{1...4}~/data --secret-file s")).sharedRoot).toBeUndefined();
  expect((await configOf("server ~/data")).sharedRoot).toBeUndefined();
});

test("several drives are disks, and the server works beside them", async () => {
  const config = await configOf("server ~/disk{1...4}");
  expect(config).toMatchObject({ replicas: 3, hasWorkingDirectory: true, disks: { length: 4 } });
  expect(config.dataDirectory).toContain(`${root}/.local/state/`);
  expect(await configOf("server ~/a ~/b --data-dir ~/own")).toMatchObject({ replicas: 2, hasWorkingDirectory: false });
});

test("of several directories, the one that 0.3.0 has used stays the only one", async () => {
  const config = await configOf("server ~/before{1...4}");
  expect(config).toMatchObject({ dataDirectory: `${root}/before1/_quorumfs`, disks: [], replicas: 1 });
});

test("a machine of several that has had one drive is told how to take a second one", async () => {
  write("grown/disk1/_quorumfs/cluster-id", "1");
  const { disks, minio } = await configOf("server http://minio{1...3}~/grown/disk1 http://minio{1...3}~/grown/disk2");
  expect(disks).toEqual([]);
  expect(minio.notices).toContainEqual(
    expect.stringMatching(/only \S+disk1 is used.*"A second drive in each machine"/),
  );
});

test("empty directories in the drive become buckets, and others are named", async () => {
  const { minio } = await configOf("server ~/folders");
  expect(minio.buckets).toEqual([{ name: "empty" }, { name: "in-git" }]);
  expect(minio.notices).toEqual([expect.stringContaining("folders/full are not served")]);
});

test("a data directory of quorumfs-server can be the drive", async () => {
  expect(await configOf("server ~/ours")).toMatchObject({ dataDirectory: `${root}/ours` });
});

test.each(["", "--certs-dir ~/certs"])(
  "the command for a new machine has the settings in use, with %j",
  async (more) => {
    const peers = "--peers minio1,minio2 --secret-file secret";
    const line = `server ~/data --console-address :9001 --website-port 8080 --zone a ${more} ${peers}`;
    const first = await configOf(line, `${user} SITE_REGION=eu-west-1 KMS_SECRET_KEY=${namedKey}`);
    const command = joinCommand(first);
    expect(command).not.toMatch(/--zone|password|main:|minio2/);
    const typed = command.replace("quorumfs-server", "").replace("DIRECTORY", "~/data").replaceAll("'", "");
    const next = await configOf(`${typed} ${peers}`, "");
    expect([next.s3, next.supernode]).toEqual([first.s3, first.supernode]);
    // A machine that starts without the variables must not give the cluster the default password.
    expect(next.minio).toMatchObject({ root: { keepsExisting: true }, keepsRoles: true });
  },
);

test("the command for a new machine does not reveal how this one gets its disk key", async () => {
  const command = joinCommand(await configOf("server ~/data --encrypt-with !fetch-key-with-token"));
  expect(command.match(/--encrypt-with\S*/g)).toEqual(["--encrypt-with=KEY_FILE_OR_COMMAND"]);
});

test.each([
  ["CONSOLE_ADDRESS=:9001", ["--console-url=:9001"]],
  ["CONSOLE_ADDRESS=127.0.0.1:9001 ADDRESS=127.0.0.1:9000", ["--console-url=:9001"]],
  ["CONSOLE_ADDRESS=127.0.0.1:9001", []],
  ["BROWSER=off", []],
  ["BROWSER_REDIRECT=off", []],
])("with %s, the gateway's redirect to the console is %j", async (variables, expected) => {
  const { s3 } = await configOf("server ~/data", `${user} ${variables}`);
  expect(s3.filter((arg) => arg.startsWith("--console-url"))).toEqual(expected);
});

test.each([
  "MINIO_ROOT_USER: boss",
  "- MINIO_ROOT_USER=boss",
  "Environment=MINIO_ROOT_USER=boss",
  'Environment="QUORUMFS_ENCRYPT_WITH=boss"',
  "export TZ=UTC MINIO_ROOT_USER=boss",
  "export MINIO_UPDATE=off MINIO_ROOT_USER=boss",
  'MINIO_UPDATE="off" MINIO_ROOT_USER="boss"',
  "minio_root_user=boss",
  "MINIO_ROOT_USER=",
  "QUORUMFS_ENCRYPT_WHIT=boss",
  "QUORUMFS_DATA_DIR=boss",
])("the line %j of an environment file is refused by its number, and not quoted", async (line) => {
  write("wrong", `\r\n# MINIO_ROOT_USER: comment\r\n${line}\r\n`);
  await expect(configOf("server ~/data", `${user} CONFIG_ENV_FILE=~/wrong`)).rejects.toThrow(/^line 3 of (?!.*boss)/);
});

test("our own variables count in an environment file, and other lines are named", async () => {
  write("mixed", "\uFEFFQUORUMFS_ENCRYPT_WITH=node.key\nTZ=UTC # was MINIO_TZ=CET\nQUORUMFS_MINIO_RULES=true\n");
  const { passedOn, minio } = await configOf("server ~/data", `${user} CONFIG_ENV_FILE=~/mixed`);
  expect(passedOn.datanode).toContain("--encrypt-with=node.key");
  expect(passedOn.supernode).toContain("--minio-rules=true");
  expect(minio.notices).toEqual([expect.stringMatching(/^line 2 of .* is ignored/)]);
});

test("an empty variable in the environment file does not turn encryption off", () => {
  write("blank", "QUORUMFS_ENCRYPT_WITH=\n");
  const environment = { MINIO_CONFIG_ENV_FILE: join(root, "blank"), QUORUMFS_ENCRYPT_WITH: "node.key" };
  const context = { environment, files: systemFiles, homeDirectory: root, anyHost: "0.0.0.0" };
  const command = parseMinioCommand(["server", join(root, "data")]);
  expect(() => translateMinio(command, context)).toThrow(/leaves QUORUMFS_ENCRYPT_WITH empty/);
});
