/** The real `mc` runs one set-up script against MinIO and against a server with TLS inside and a second gateway. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm } from "node:fs/promises";
import { Agent, createServer, request as httpRequest } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { type QuorumFs } from "@quorumfs/client";
import { binaryScript, freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { binary, buildOnce, buildTimeoutMs, clone, connectAs, fastStart, waitUpTo } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { addServiceAccount, addUser, withoutAuthorities } from "@quorumfs/test-support/s3";
import { Client } from "minio";
import { eventsOfListener, partSize, resultsOfCalls } from "../support/minio-js-calls.js";
import { stepsOfMinio } from "../support/minio-steps.js";

jest.setTimeout(600_000);

const host = "127.0.0.1";
const root = { accessKey: "rootuser", secretKey: "root-secret" };
const until = waitUpTo(180_000);

/** Times, speeds, ids that a store makes up, and the wording of errors. */
const ownFields =
  /^(updatedAt|timestamp|\w+Date|lastModified|id|ID|url|RequestID|HostID|BucketName|Region|Resource|Server|Key|[mM]essage|source|versionI[dD]|modTime|duration|speed)$/;

/** Sorts all lists, since MinIO keeps most of them in sets. */
function comparable(value, ignored = ownFields) {
  if (Array.isArray(value)) return sorted(value.map((item) => comparable(item, ignored)));
  if (typeof value !== "object" || value === null) return value;
  // mc reports a refused read or write by its path. MinIO has that code for the account of a disabled user, too.
  if ("Path" in value || value.Code === "InvalidAccessKeyId") return { Code: "AccessDenied" };
  const entries = Object.entries(value).filter(([name]) => !ignored.test(name));
  return Object.fromEntries(sorted(entries.map(([name, item]) => [name, comparable(item, ignored)])));
}

const sorted = (items) => items.toSorted((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)));

describeWith("minio", "mc")("mc", () => {
  const children: { child: ChildProcess; ended: Promise<unknown> }[] = [];
  const events = { minio: [], ours: [] };
  const receiver = createServer((request, response) => {
    const { url, headers } = request;
    void json(request).then((body) => (events[url.slice(1)].push([headers.authorization, body]), response.end()));
  });
  const ports = { minio: 0, ours: 0, second: 0 };
  const printed = { minio: "", ours: "", second: "" };
  let directory: string;
  let fs: QuorumFs;

  async function start(command: string, args: string[], store: keyof typeof ports, variables = {}): Promise<void> {
    const env = { PATH: process.env["PATH"], HOME: directory, TMPDIR: directory, ...variables };
    const child = spawn(command, args, { env, cwd: directory, stdio: ["ignore", "pipe", "pipe"] });
    for (const output of [child.stdout, child.stderr]) output.on("data", (text) => (printed[store] += text));
    children.push({ child, ended: once(child, "close") });
    await until(
      `${store} is ready`,
      async () => (await fetch(`http://${host}:${ports[store]}/minio/health/cluster`)).ok,
    );
  }

  beforeAll(async () => {
    buildOnce();
    directory = await mkdtemp(join(tmpdir(), "quorumfs-mc-"));
    await once(receiver.listen(0, host), "listening");
    const port = await freePorts({ host, count: 185, random: systemRandom() });
    Object.assign(ports, { minio: port + 181, ours: port + 182, second: port + 183 });
    const server = (store) => ["server", join(directory, store), "--address", `${host}:${ports[store]}`];
    const variables = (store) => ({
      MINIO_ROOT_USER: root.accessKey,
      MINIO_ROOT_PASSWORD: root.secretKey,
      MINIO_UPDATE: "off",
      MINIO_BROWSER: "off",
      MINIO_NOTIFY_WEBHOOK_ENABLE_PRIMARY: "on",
      MINIO_NOTIFY_WEBHOOK_ENDPOINT_PRIMARY: `http://${host}:${receiver.address().port}/${store}`,
      MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_PRIMARY: "token",
      QUORUMFS_PORT: String(port),
    });
    const ours = [binary("server"), ...server("ours")];
    await Promise.all([
      start("minio", server("minio"), "minio", variables("minio")),
      start(process.execPath, ours, "ours", { ...fastStart, ...variables("ours") }),
    ]);
    fs = await connectAs(`${host}:${port}`, root);
    const { token } = await fs.security.createJoinToken();
    const flags = [
      "--join",
      `${token}@${host}:${port}`,
      "--endpoint",
      `${host}:${port}`,
      "--host",
      host,
      "--port",
      String(ports.second),
    ];
    const places = ["--metrics-port", "off", "--data-dir", "second", "--log-dir", "second/logs"];
    await start(process.execPath, [binaryScript("s3"), ...flags, ...places], "second", fastStart);
  }, buildTimeoutMs + 400_000);

  afterAll(async () => {
    await fs?.close();
    for (const { child } of children) child.kill();
    await Promise.all(children.map(({ ended }) => ended));
    receiver.close();
    await rm(directory, { recursive: true, force: true });
  });

  /** Through the SDK, since `mc admin` derives a key from the secret for each call, which is slow on purpose. */
  const addKey = (name: string, options: object) =>
    fs.keys.create(name, { ...options, pair: { accessKey: name, secretKey: `${name}-secret` } });
  const outcomesOf = (steps) => steps.map(({ output }) => output[0].error?.cause.error.Code ?? output[0].status);
  /** For the calls that `mc` would be slow to encrypt. */
  const gatewayAs = (name: string) => ({
    url: `http://${host}:${ports.second}`,
    environment: { AWS_ACCESS_KEY_ID: name, AWS_SECRET_ACCESS_KEY: `${name}-secret` },
  });
  const withOtherSecret = (accessKey: string) => ({ accessKey, secretKey: "other-secret" });
  const denied = '"Code":"AccessDenied"';

  /** @returns what each `mc` command printed, and its exit code */
  async function run(script: string, store: "minio" | "ours" = "ours") {
    const cwd = join(directory, `home-${store}`);
    await mkdir(cwd, { recursive: true });
    const prelude = `as() { export MC_HOST_user="http://$1:$2@${host}:${store === "ours" ? ports.second : ports.minio}"; }
      mc() { echo "> $*"; command mc --config-dir config --json "$@" 2>&1; echo "< $?"; }`;
    const MC_HOST_store = `http://${root.accessKey}:${root.secretKey}@${host}:${ports[store]}`;
    const env = { PATH: process.env["PATH"], HOME: cwd, MC_HOST_store, ...withoutAuthorities };
    const { stdout } = await promisify(execFile)("bash", ["-c", `${prelude}\n${script}`], { cwd, env });
    return [...stdout.matchAll(/^> (.*)\n([^]*?)^< (\d+)$/gm)].map(([, command, text, code]) => ({
      command,
      code: Number(code),
      output: (text.match(/^\{\n[^]*?^\}$|^.+$/gm) ?? []).map((one) => (one.startsWith("{") ? JSON.parse(one) : one)),
    }));
  }

  test("a set-up script prints what it does with MinIO, and its users may do the same", async () => {
    const script = await readFile(`${clone}packages/server/test/processes/mc-set-up.sh`, "utf8");
    const stepsWith = async (store: "minio" | "ours") => (await run(script, store)).map((step) => comparable(step));
    const minio = await stepsOfMinio("mc-set-up.sh", () => stepsWith("minio"));
    expect(minio).toHaveLength(script.match(/^mc /gm).length);
    expect(minio.filter(({ code }) => code === 0).length).toBeGreaterThan(60);
    expect(await stepsWith("ours")).toEqual(minio);
  });

  test("the webhook gets the event in MinIO's form", async () => {
    const script = `echo hello > file
      mc mb --with-versioning store/uploads
      mc event add store/uploads arn:minio:sqs::PRIMARY:webhook --event put --suffix .jpg
      mc cp file "store/uploads/2030/a b.jpg" --attr Owner=zoe`;
    await Promise.all([run(script, "minio"), run(script, "ours")]);
    await until("both events have arrived", () => events.minio.length > 0 && events.ours.length > 0);
    // The change feed does not know who has made a change.
    const ignored =
      /^(eventTime|principalId|sourceIPAddress|responseElements|sequencer|versionId|configurationId|host|userAgent)$/;
    expect(comparable(events.ours[0], ignored)).toEqual(comparable(events.minio[0], ignored));
  });

  test("changes are recorded under the name of their caller", async () => {
    const messages = async () => (await fs.events({ limit: 1000 })).events.map(({ message }) => message);
    const quota = "the settings of bucket logs were changed by access key root through a gateway: quotaBytes (removed)";
    await until("the events are stored", async () => (await messages()).includes(quota));
    expect(await messages()).toEqual(
      expect.arrayContaining([
        "access key app was enabled by access key desk through a gateway",
        "policy helpdesk was deleted by access key admin.2 through a gateway",
      ]),
    );
  });

  test("neither a key with all buckets nor a single admin action reaches what belongs to operators", async () => {
    await addKey("app", { allow: ["all:*"] });
    const Action = ["admin:*ServiceAccount", "admin:*User", "admin:ServerInfo"];
    await fs.access.setPolicy("accounts", JSON.stringify({ Statement: { Effect: "Allow", Action } }));
    await addKey("staff", { policies: ["accounts"] });
    await addKey("deputy", { parent: "root" });
    // The first call returns once the gateways know the new keys.
    const steps = await run(`mc admin user enable store staff
      as app app-secret
      mc quota set user/logs --size 1GiB
      as staff staff-secret
      mc admin user svcacct edit user deputy --secret-key other-secret
      mc admin user disable user rootuser
      as staff wrong-secret
      mc admin user ls user`);
    expect(outcomesOf(steps)).toEqual([
      ...["success", "success"],
      ...["AccessDenied", "XMinioAdminNoSuchUser", "SignatureDoesNotMatch"],
    ]);
    const [app, staff] = ["app", "staff"].map(gatewayAs);
    await expect(addUser(app, withOtherSecret("staff"))).rejects.toThrow(denied);
    await expect(addServiceAccount(app, undefined, {})).rejects.toThrow(denied);
    await addServiceAccount(staff, "app", {});
    await expect(addServiceAccount(staff, root.accessKey, {})).rejects.toThrow(denied);
    await expect(addUser(staff, withOtherSecret("deputy"))).rejects.toThrow("XMinioInvalidIAMCredentials");
  });

  test("a single admin action does not reach a user or a group that operates in any other way", async () => {
    await fs.access.setGroup("operators", { allow: ["operate:*"] });
    await addKey("oncall", { groups: ["operators"] });
    await addKey("chief", { policies: ["consoleAdmin"] });
    const Action = ["admin:CreateServiceAccount", "admin:CreateUser", "admin:AddUserToGroup"];
    await fs.access.setPolicy("front", JSON.stringify({ Statement: { Effect: "Allow", Action } }));
    await addKey("front", { policies: ["front"] });
    // The first call returns once the gateways know the new keys.
    const steps = await run(`mc admin user enable store front
      as front front-secret
      mc admin group add user others front
      mc admin group add user operators front`);
    expect(outcomesOf(steps)).toEqual(["success", "success", "AccessDenied"]);
    const front = gatewayAs("front");
    for (const user of ["oncall", "chief"]) await expect(addServiceAccount(front, user, {})).rejects.toThrow(denied);
    await expect(addUser(front, withOtherSecret("oncall"))).rejects.toThrow(denied);
  });

  test("a proxy that is not trusted does not lend its allowed address to the calls of its clients", async () => {
    const claims = { inside: "127.0.0.9", outside: "192.0.2.7" };
    const proxies = Object.values(claims).map((client) =>
      createServer((request, response) => {
        const { method, url: path } = request;
        const headers = { ...request.headers, "x-forwarded-for": client };
        const forwarded = httpRequest({ host, port: ports.second, method, path, headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
        );
        request.pipe(forwarded.on("error", () => response.destroy()));
      }),
    );
    try {
      await Promise.all(proxies.map((proxy) => once(proxy.listen(0, host), "listening")));
      const Condition = { IpAddress: { "aws:SourceIp": "127.0.0.0/8" } };
      const Statement = [{ Effect: "Allow", Action: ["admin:GetUser"], Condition }];
      const calls = [ports.second, ...proxies.map((proxy) => proxy.address().port)].map(
        (port) => `MC_HOST_user=http://local:local-secret@${host}:${port} mc admin user info user neighbor`,
      );
      await fs.access.setPolicy("local", JSON.stringify({ Version: "2012-10-17", Statement }));
      await addKey("local", { policies: ["local"] });
      await addKey("neighbor", { groups: [] });
      const steps = await run(["mc admin user enable store local", ...calls].join("\n"));
      expect(outcomesOf(steps)).toEqual([...Array(3).fill("success"), "AccessDenied"]);
    } finally {
      for (const proxy of proxies) proxy.close();
    }
  });

  test("a bucket's policy can have MinIO's element ID", async () => {
    const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::named/*" }];
    const steps = await run(`echo '${JSON.stringify({ ID: "one", Version: "2012-10-17", Statement })}' > named.json
      mc mb store/named
      mc anonymous set-json named.json store/named`);
    expect(steps.map(({ code }) => code)).toEqual([0, 0]);
    expect((await fs.access.check({ who: "anonymous", action: "GetObject", resource: "named/a" })).allowed).toBe(true);
  });

  test("a service account gets no more than its user has, and cannot lift its own limit", async () => {
    const policy = (...actions) =>
      JSON.stringify({
        Version: "2012-10-17",
        Statement: actions.map((Action) => ({ Effect: "Allow", Action, Resource: "arn:aws:s3:::*" })),
      });
    await addKey("plain", { groups: [] });
    await addKey("narrow", { parent: "root", limit: policy("s3:GetObject") });
    await run("mc admin user enable store plain");
    const wide = policy("s3:*", "admin:*");
    const account = { accessKey: "wide", secretKey: "wide-secret", policy: JSON.parse(wide) };
    await addServiceAccount(gatewayAs("plain"), undefined, account);
    const steps = await run(`echo '${wide}' > wide.json
      as wide wide-secret
      mc admin info user
      mc quota clear user/logs
      mc mb user/mine
      as narrow narrow-secret
      mc admin accesskey edit user narrow --policy wide.json`);
    expect(steps.map(({ output }) => /Access ?Denied/.test(JSON.stringify(output)))).toEqual(Array(4).fill(true));
    await expect(addServiceAccount(gatewayAs("narrow"), undefined, {})).rejects.toThrow(denied);
  });

  test("a refused call is logged, and for a quota it is in the bucket's audit log", async () => {
    await fs.buckets.create("audited", { audit: "writes" });
    await addKey("guest", { allow: ["read:audited"] });
    // This returns once the gateways know the new key.
    const [, ...steps] = await run(`mc quota set store/audited --size 1GiB
      as guest guest-secret
      mc quota clear user/audited
      mc admin policy attach user consoleAdmin --user guest`);
    expect(steps.map(({ code }) => code)).toEqual([1, 1]);
    const entries = () =>
      Readable.from(fs.audit.entries({ bucket: "audited" }))
        .filter(({ key }) => key === "guest")
        .toArray();
    await until("the refusal is recorded", async () => (await entries()).length > 0);
    expect(await entries()).toMatchObject([{ operation: "set-settings", outcome: "permission_denied" }]);
    await until("the refusal is logged", () => /s3\.admin-refused.*policy\/attach.*guest/.test(printed.second));
  });

  test("info and ready describe the cluster, and other calls name the command that does the job", async () => {
    const [ready, info, key, keys, ...others] = await run(`mc ready store
      mc admin info store
      mc admin accesskey info store deputy
      mc admin accesskey ls store rootuser
      mc admin config set store notify_webhook:1 endpoint=http://${host}:1
      mc admin service restart store
      mc admin decommission status store
      mc admin replicate info store
      mc admin kms key status store`);
    expect(ready).toMatchObject({ code: 0, output: [{ healthy: true }] });
    expect(info.output[0].info).toMatchObject({
      mode: "online",
      servers: [{ state: "online", drives: [{ state: "ok" }] }],
    });
    expect(key.output).toMatchObject([{ accessKey: "deputy", parentUser: root.accessKey }]);
    expect(keys.output).toMatchObject([
      { user: root.accessKey, svcaccs: [{ accessKey: "deputy" }, { accessKey: "narrow" }] },
    ]);
    expect(others.map(({ code, output }) => [code, /`quorumfs \w+/.exec(JSON.stringify(output))?.[0]])).toEqual(
      ["notify", "node", "node", "site", "doctor"].map((command) => [1, `\`quorumfs ${command}`]),
    );
  });

  test("the image's mc does what the real one does with MinIO, and prints the same", async () => {
    const script = await readFile(`${clone}packages/server/test/processes/mc-image.sh`, "utf8");
    const stepsWith = async (store: "minio" | "ours", program: string, setUp = "") => {
      const cwd = join(directory, `image-${store}`);
      await mkdir(cwd);
      const prelude = `${setUp}
        real() { command mc --config-dir config "$@"; }
        check() { echo "> $*"; "$@" 2> errors || echo "failed: $?"; }
        mc() { echo "> $*"; ${program} --config-dir config "$@" 2> errors || echo "failed: $?"; }`;
      const URL = `http://${host}:${ports[store]}`;
      const env = {
        ...fastStart,
        PATH: process.env["PATH"],
        HOME: cwd,
        URL,
        KEY: root.accessKey,
        SECRET: root.secretKey,
      };
      const { stdout } = await promisify(execFile)("bash", ["-c", `${prelude}\n${script}`], { cwd, env });
      const text = stdout
        .replaceAll(cwd, "")
        .replaceAll(URL, "")
        .replaceAll("`` ->", "Removed")
        .replaceAll(/^\[.{19} UTC\]|(?<=ID `)\w+|^[┌│└].*\n/gm, "");
      // Files are copied in parallel.
      return text.split(/^> /m).map((step) =>
        step
          .split("\n")
          .map((line, index) => (index ? line : `> ${line}`))
          .sort(),
      );
    };
    // Only the commands with an input or variables of their own get a process.
    const defineOurs = `exec 4>&1
      coproc loop { "${process.execPath}" "${clone}packages/server/test/support/mc-loop.cjs" 3>&1 >&4 2> /dev/null; }
      ours() {
        if [ $BASH_SUBSHELL != 0 ] || [ -n "$MC_HOST_d" ]; then
          "${process.execPath}" "${clone}packages/cli/bin/quorumfs.js" mc "$@"
        else
          printf '%s\\0' "$@" > arguments; echo >&\${loop[1]}; read -u \${loop[0]} code && return $code
        fi
      }`;
    const minio = await stepsOfMinio("mc-image.sh", () => stepsWith("minio", "command mc"));
    expect(minio.flat().filter((line) => line.startsWith("failed"))).toHaveLength(14);
    expect(await stepsWith("ours", "ours", defineOurs)).toEqual(minio);
  });

  test("the calls of minio-js have the same results as with MinIO, and its listeners hear the same", async () => {
    const transportAgent = new Agent();
    const withStore = async (port: number) => {
      const client = new Client({ endPoint: host, port, useSSL: false, partSize, transportAgent, ...root });
      return [...(await resultsOfCalls(client)), ...(await eventsOfListener(client))];
    };
    const [minio, ours] = await Promise.all([ports.minio, ports.ours].map(withStore)).finally(() =>
      transportAgent.destroy(),
    );
    expect(minio.filter(({ error }) => error)).toHaveLength(6);
    // As in S3, our delete markers have no size.
    for (const entry of minio.flatMap(({ result }) => result)) if (entry?.isDeleteMarker) delete entry.size;
    const ignored = /^(lastModified|versionId|sequencer)$/i;
    expect(ours.map((step) => comparable(step, ignored))).toEqual(minio.map((step) => comparable(step, ignored)));
  });

  // MinIO lists some metrics only after requests such as those above.
  test("the metrics have MinIO's names, and need the token of a key that may see them", async () => {
    const tokenOf = async (script: string, store: "minio" | "ours" = "ours") =>
      (await run(script, store)).at(-1).output[0].bearerToken;
    const scrape = (token: string | undefined, store: "minio" | "ours" = "ours") =>
      fetch(`http://${host}:${ports[store]}/minio/v2/metrics/cluster`, {
        headers: token ? { authorization: `Bearer ${token}` } : {},
      });
    const generate = "mc admin prometheus generate store";
    const [token, tokenOfMinio] = [await tokenOf(generate), await tokenOf(generate, "minio")];
    let page = "";
    await until("the objects are counted", async () =>
      (page = await (await scrape(token)).text()).includes("usage_object"),
    );
    const typesIn = (text: string) => text.match(/^# TYPE .*/gm);
    // MinIO has these only once it has counted, or once such a request has occurred.
    const always = typesIn(page).filter((line) => !/_usage_|_5xx_|_canceled_|_bucket_total/.test(line));
    expect(typesIn(await (await scrape(tokenOfMinio, "minio")).text())).toEqual(expect.arrayContaining(always));
    for (const series of [
      "cluster_health_status",
      "cluster_nodes_online_total",
      "cluster_capacity_usable_free_bytes",
    ]) {
      expect(page).toMatch(new RegExp(`^minio_${series}\\{server="[^"]+"\\} [1-9]`, "m"));
    }
    expect(page).toMatch(/^minio_s3_requests_total\{api="putobject",.*\} [1-9]/m);

    await addKey("scraper", { allow: ["all:*"] });
    const MC_HOST_user = `http://scraper:scraper-secret@${host}:${ports.ours}`;
    const ourMc = [`${clone}packages/cli/bin/quorumfs.js`, "mc", "--json", "admin", "prometheus", "generate", "user"];
    const { stdout } = await promisify(execFile)(process.execPath, ourMc, { env: { ...fastStart, MC_HOST_user } });
    const { bearerToken } = JSON.parse(stdout);
    await until("the key is known", async () =>
      (await (await scrape(bearerToken)).text()).includes("admin:Prometheus"),
    );
    const forged = token.replace(/[^.]+$/, bearerToken.split(".")[2]);
    for (const refused of [undefined, forged, bearerToken]) expect((await scrape(refused)).status).toBe(403);
    await run("mc admin policy attach store diagnostics --user scraper");
    expect((await scrape(bearerToken)).status).toBe(200);
  });
});
