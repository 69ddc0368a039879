/**
 * Generates starts: the same wishes, in the many spellings that Compose files, units and scripts have.
 *
 * A start costs seconds, so each case varies many things at once. Whatever it leaves out is spelled in the plainest way,
 * so a failure shrinks to the few fields that cause it. `$PWD` and `$PORT` stand for the directory and the S3 port.
 */
import * as fc from "fast-check";

/** Present in one of `oneIn` cases. */
function rarely<Value>(oneIn: number, value: fc.Arbitrary<Value>): fc.Arbitrary<Value | undefined> {
  return oneIn === 1
    ? value
    : fc.noBias(fc.oneof({ withCrossShrink: true }, { weight: oneIn - 1, arbitrary: fc.constant(undefined) }, value));
}

const sometimes = <const Value>(oneIn: number, ...values: readonly Value[]) =>
  rarely(oneIn, fc.constantFrom(...values));

/** Without the fields that are absent. */
function some<Fields extends object>(fields: { [Name in keyof Fields]: fc.Arbitrary<Fields[Name]> }) {
  const isPresent = ([, value]: [string, unknown]) => value !== undefined;
  return fc.record(fields).map((all) => Object.fromEntries(Object.entries(all).filter(isPresent)) as Partial<Fields>);
}

/** The machine's own, as `machine.ts` sets them up. */
const hosts = [
  ...[
    "",
    "",
    "0.0.0.0",
    "[::]",
    "127.0.0.1",
    "127.0.0.2",
    "[::1]",
    "localhost",
    "LOCALHOST",
    "10.0.0.11",
    "[fd00::11]",
  ],
  ...["store.test", "Store.Test", "both.test", "six.test", "[::ffff:10.0.0.11]", "[0:0:0:0:0:0:0:0]"],
];
const addresses = (...ports: readonly string[]) => hosts.flatMap((host) => ports.map((port) => `${host}:${port}`));
const ways = ["flag", "flag=", "one dash", "variable", "flag over variable", "flag twice"] as const;
export type Way = (typeof ways)[number];

const oneDrive = [
  ...["./data", "data/", "$PWD/data", "$PWD//data/.", "new/below/data", "my data", "däta", "link", "link/data"],
  ...["filled/../data", "data,old", "data%20x", "data=1", "data:1", "~/data", "filled", "server", "minio"],
  ...["http://localhost:$PORT$PWD/data", "http://store.test$PWD/data", "data..1", "9000"],
].map((drive) => [drive]);

const severalDrives = [
  ...["d{1...4}", "d{1...2}", "$PWD/d{01...03}/", "d{1...2}/e{1...2}", "d{a...c}", "d{9...10}", "d{0...1}"],
  ...["http://localhost:$PORT$PWD/d{1...2}", "http://Store.Test$PWD/d{1...2}", "http://[::1]:$PORT$PWD/d{1...2}"],
]
  .map((pattern) => [pattern])
  .concat([
    ["d1", "d2"],
    ["d3", "d1/", "$PWD/d2"],
    ["d{1...2}", "e{1...2}"],
    ["http://127.0.0.1:$PORT$PWD/d1", "http://localhost:$PORT$PWD/d2"],
    ["http://10.0.0.11$PWD/d1", "http://store.test$PWD/d2"],
  ]);

const on = ["on", "ON", "On", "true", "TRUE", "1", "t", "enabled"];
const off = ["off", "OFF", "Off", "false", "False", "0", "f", "disabled"];
const kmsKey = Buffer.alloc(32, 7).toString("base64");

const variables = some({
  MINIO_BROWSER: sometimes(3, ...on, ...off, ""),
  MINIO_BROWSER_REDIRECT: sometimes(6, ...on, ...off),
  MINIO_BROWSER_REDIRECT_URL: sometimes(
    6,
    ...["http://console.test", "https://console.test:8443/", "HTTP://Console.Test:80", "http://console.test/ui/"],
  ),
  MINIO_SERVER_URL: sometimes(
    5,
    ...["http://store.test:$PORT", "https://files.test/", "http://localhost:$PORT/", "HTTPS://Files.Test:443"],
    ...["http://[::1]:$PORT", "http://my_store:$PORT"],
  ),
  MINIO_DOMAIN: sometimes(
    3,
    ...["s3.test", "localhost:9000", "s3.test:$PORT", "localhost", "s3.test,files.test", "s3.test, files.test"],
    ...["S3.Test", "s3.test.", "my_store", "10.0.0.11", "http://s3.test", "*.s3.test"],
  ),
  MINIO_API_CORS_ALLOW_ORIGIN: sometimes(
    3,
    ...["*", "https://app.test", "https://app.test/", "https://app.test,http://localhost:3000", "https://*.test"],
    ...["https://app.test, http://localhost:3000", "http://localhost:*", "app.test", "*.test", "https://App.Test"],
    ...["https://app.test:443", "https://app.test,*", "https://ap?.test", "*://app.test", "null", "off", '"*"'],
  ),
  MINIO_REGION: sometimes(8, "eu-west-1", "us-east-1", "local", "EU", "my_region", "auto", '"eu-west-1"'),
  MINIO_SITE_REGION: sometimes(8, "eu-west-1", "de-fra1", "Home"),
  MINIO_REGION_NAME: sometimes(8, "us-west-2", "minio"),
  MINIO_SITE_NAME: sometimes(12, "rack-1"),
  MINIO_PROMETHEUS_AUTH_TYPE: sometimes(5, "public", "jwt", "PUBLIC", "Public", '"public"', "none"),
  MINIO_PROMETHEUS_URL: sometimes(12, "http://127.0.0.1:9090"),
  MINIO_API_ROOT_ACCESS: sometimes(10, "on", "off", "on", "true", "ON"),
  MINIO_API_STALE_UPLOADS_EXPIRY: sometimes(6, "24h", "1h30m", "72h0m0s", "1.5h", "90m", "30s", "8760h", "7d", "soon"),
  MINIO_STORAGE_CLASS_STANDARD: sometimes(8, "EC:0"),
  MINIO_STORAGE_CLASS_RRS: sometimes(15, "EC:0"),
  MINIO_COMPRESSION_ENABLE: sometimes(15, "on", "off"),
  MINIO_AUDIT_WEBHOOK_ENABLE: sometimes(15, "off"),
  MINIO_IDENTITY_LDAP_SERVER_ADDR: sometimes(15, ""),
  MINIO_IDENTITY_OPENID_ENABLE: sometimes(15, "off"),
  // Kubernetes sets these for its Services.
  MINIO_PORT: sometimes(8, "tcp://10.0.0.11:9000"),
  MINIO_CONSOLE_PORT: sometimes(12, "tcp://10.0.0.11:9001"),
  MINIO_API_PORT_9000_TCP_ADDR: sometimes(12, "10.0.0.11"),
  MINIO_AUDIT_SERVICE_HOST: sometimes(12, "10.0.0.11"),
  QUORUMFS_PORT: sometimes(8, "tcp://10.0.0.11:9000"),
  QUORUMFS_S3_PORT: sometimes(12, "tcp://10.0.0.11:9000"),
  QUORUMFS_CONSOLE_PORT: sometimes(12, "tcp://10.0.0.11:9001"),
  // Other programs' variables. Nothing listens on port 9.
  http_proxy: sometimes(8, "http://127.0.0.1:9", "127.0.0.1:9", "socks5://127.0.0.1:9"),
  HTTPS_PROXY: sometimes(8, "http://127.0.0.1:9", "socks5h://127.0.0.1:9"),
  // With this one, MinIO behaves as outside a container.
  CI: sometimes(2, "true"),
  AWS_ACCESS_KEY_ID: sometimes(12, "another-user"),
  HOME: sometimes(8, "$PWD/new home"),
  TMPDIR: sometimes(12, "/proc/none"),
  TZ: sometimes(12, "Asia/Kolkata", ":/etc/localtime"),
  LC_ALL: sometimes(12, "C", "tr_TR.UTF-8"),
});

/** These make sense only together. */
const namedKey = some({
  MINIO_KMS_SECRET_KEY: sometimes(1, `my-key:${kmsKey}`, `My_Key.1:${kmsKey}`, `keys/main:${kmsKey}`),
  MINIO_KMS_AUTO_ENCRYPTION: sometimes(2, "on", "off", "ON", "true", "false"),
});
const webhook = some({
  MINIO_NOTIFY_WEBHOOK_ENABLE_1: sometimes(2, "on", "off", "true"),
  MINIO_NOTIFY_WEBHOOK_ENDPOINT_1: sometimes(
    1,
    "http://127.0.0.1:9/hook",
    "HTTP://localhost:9",
    "http://a:b@[::1]:9/?c",
  ),
});

/** Each should be refused, in words that include `blame`. */
const mistakes = [
  ...["9000", "store.test", "http://:9000", ":99999", "10.0.0.99:9000", "unknown.test:9000", ":", "::1:9000"].map(
    (address) => ({ address, blame: "--address|MINIO_ADDRESS" }),
  ),
  ...["9001", ":$PORT", ":99999", "10.0.0.99:9001"].map((consoleAddress) => ({
    consoleAddress,
    blame: "--console-address|MINIO_CONSOLE_ADDRESS",
  })),
  ...["ab", ""].map((user) => ({ user, blame: "MINIO_(ROOT_USER|ACCESS_KEY)" })),
  ...["1234567", ""].map((password) => ({ password, blame: "MINIO_(ROOT_PASSWORD|SECRET_KEY)" })),
  ...[
    [],
    ["d{4...1}"],
    ["d{1..4}"],
    ["d1", "d1"],
    ["${DATA}"],
    ["d{1,2}"],
    ["hosts"],
    ["/proc/none"],
    ["http://localhost"],
  ].map((drives) => ({
    drives,
    blame: "drive|director|range|hosts|/proc/none",
  })),
  ...Object.entries({
    MINIO_BROWSER: "maybe",
    MINIO_SERVER_URL: "files.test",
    MINIO_BROWSER_REDIRECT_URL: "console.test",
    MINIO_STORAGE_CLASS_STANDARD: "EC:9",
    MINIO_KMS_SECRET_KEY: "my-key:c2hvcnQ=",
    MINIO_CONFIG_ENV_FILE: "filled",
  }).map(([name, value]) => ({ variables: { [name]: value }, blame: name })),
  { flags: ["--adress", ":9000"], blame: "adress" },
];

const start = some({
  drives: rarely(2, fc.oneof(...Array(3).fill(fc.constantFrom(...oneDrive)), fc.constantFrom(...severalDrives))),
  drivesIn: sometimes(3, "MINIO_VOLUMES", "MINIO_ARGS", "both", "after --", "before the flags"),
  address: sometimes(2, ...addresses("9000", "9100", "80", "7000", "7001", "7080", "09100")),
  addressIn: sometimes(2, ...ways),
  consoleAddress: sometimes(2, ...addresses("9001", "9001", "9090", "7090", "7180")),
  consoleAddressIn: sometimes(2, ...ways),
  user: sometimes(
    2,
    "abc",
    "minioadmin",
    "me@mail.test",
    "The Admin",
    "jürgen",
    "a+b_c.d-e",
    "a/b",
    "a=b",
    "U".repeat(100),
  ),
  password: sometimes(
    2,
    ...["12345678", "minioadmin", "with a space", "pa$$ #word", "'quoted'", 'a"b\\c=d,e', "pässwörd", "ääää"],
    ...["p".repeat(200), "-leading-dash", "with\ta tab"],
  ),
  rootIn: sometimes(2, "old names", "files", "old files", "secrets", "beside old names", "files beside", "nowhere"),
  /** What stands around each of MinIO's variables. */
  padding: sometimes(3, "%\n", "%\r", "%\r\n", "% ", " %", "%\n\n"),
  /** How the lines of the file look that MinIO's variables go to. */
  environmentFile: sometimes(4, "%=%", "export %=%", '%="%"', "%='%'", "%=%\r", '  export %="%"\r', "# Why.\n\n%=%"),
  variables,
  namedKey: rarely(6, namedKey),
  webhook: rarely(6, webhook),
  /** Counts only with several drives. */
  parity: sometimes(2, "EC:1"),
  flags: sometimes(
    4,
    ...[["--quiet"], ["--json"], ["--quiet=true"], ["-quiet", "-json"], ["--json=false"], ["--anonymous"]],
    ...[["--shutdown-timeout", "5s"], ["--config-dir", "config"], ["--compat"], ["--log-dir", "logs"]],
  ),
  flagsFirst: sometimes(8, true),
  certificates: sometimes(6, "at home", "--certs-dir", "-S", "--config-dir", "linked", "empty", "missing"),
  hostName: sometimes(2, "nameless", "Store.Test", "debian", "0123456789ab", "my_store", "localhost", "six.test"),
  machine: sometimes(6, "without IPv6", "without localhost", "with loopback only"),
  mistake: sometimes(8, ...mistakes),
});

export type Case = typeof start extends fc.Arbitrary<infer Fields> ? Fields : never;
export const cases: fc.Arbitrary<Case> = start;
