/** What a new user is told, on a machine of the test's own: 10.0.0.11, with the default ports and without DNS. */
import { execFile, spawnSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, jest, test } from "@jest/globals";
import { binary, buildOnce, buildTimeoutMs, clone, fastStart } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";

jest.setTimeout(400_000);
beforeAll(() => void buildOnce(), buildTimeoutMs);

const canIsolate = spawnSync("unshare", ["--net", "--uts", "--mount", "ip", "link", "set", "lo", "up"]).status === 0;
const inImage = { QUORUMFS_IMAGE_VOLUMES: "none" };

/** Starts a server, and runs the script once its log has a line. @returns the output of both */
async function besideServer({ args, until = "^ready ", before = "", script = "", variables = {} }): Promise<string> {
  const home = mkdtempSync(join(tmpdir(), "quorumfs-addresses-"));
  const whole = `
    ip link set lo up; ip address add 10.0.0.11/32 dev lo; hostname nameless
    echo 127.0.0.1 localhost > hosts; mount --bind hosts /etc/hosts; ${before}
    quorumfs() { node "${clone}packages/cli/bin/quorumfs.js" "$@" 2>&1; }
    start() {
      : > log; env "$@" "${binary("server")}" ${args} > log 2>&1 &
      until grep -qs '${until}' log || ! kill -0 $! || [ $SECONDS -gt 300 ]; do sleep 0.2; done
    }
    restart() { kill $!; wait; start "$@"; }
    start
    ${script}
    kill -9 $!; wait; cat log`;
  const options = { cwd: home, env: { ...fastStart, PATH: process.env["PATH"], HOME: home, ...variables } };
  try {
    return (await promisify(execFile)("unshare", ["--net", "--uts", "--mount", "bash", "-c", whole], options)).stdout;
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}

const signed = (text: string) => createHmac("sha1", "minioadmin").update(text).digest("base64");
const policy = btoa(
  JSON.stringify({ expiration: "2100-01-01T00:00:00Z", conditions: [{ bucket: "box" }, { key: "a" }] }),
);
const link = `box/a?AWSAccessKeyId=minioadmin&Expires=4000000000&Signature=${encodeURIComponent(signed("GET\n\n\n4000000000\n/box/a"))}`;
const claims = [{ alg: "HS512" }, { iss: "prometheus", sub: "minioadmin" }]
  .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
  .join(".");
const metricsToken = `${claims}.${createHmac("sha512", "minioadmin").update(claims).digest("base64url")}`;

const ways = ["s3", "form", "link", "sts", "session", "admin", "metrics", "scrape", "console", "login", "native"];

/** `tryAll TITLE HOST [FLAGS OF CURL]` prints for each way in whether minioadmin gets in, or is told the variables. */
const tryAll = `
  sigv4() { curl -sS --aws-sigv4 aws:amz:us-east-1:s3 -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }
  sts() { curl -sS --aws-sigv4 aws:amz:us-east-1:sts -u minioadmin:minioadmin -d Action=AssumeRole "$@"; }
  field() { sed -n "s|.*<$1>\\(.*\\)</$1>.*|\\1|p" session; }
  try() {
    way=$1; shift
    if "$@" > answer 2>&1; then echo "$title $way: in"
    elif grep -q 'MINIO_ROOT_USER and MINIO_ROOT_PASSWORD' answer; then echo "$title $way: told"
    else echo "$title $way: $(cat answer)"; fi
  }
  tryAll() {
    title=$1 host=$2; shift 2; set -- --fail-with-body "$@"
    export QUORUMFS_ACCESS_KEY=minioadmin QUORUMFS_SECRET_KEY=minioadmin
    sts http://127.0.0.1:9000 > session
    try s3 sigv4 "$@" -u minioadmin:minioadmin -X PUT -d text http://$host:9000/box/a
    try form curl -sS "$@" -F key=a -F AWSAccessKeyId=minioadmin -F policy=${policy} -F signature=${signed(policy)} -F file=@session http://$host:9000/box
    try link curl -sS "$@" "http://$host:9000/${link}"
    try sts sts "$@" http://$host:9000
    try session sigv4 "$@" -u $(field AccessKeyId):$(field SecretAccessKey) -H x-amz-security-token:$(field SessionToken) http://$host:9000/box/a
    try admin sigv4 "$@" -u minioadmin:minioadmin http://$host:9000/minio/admin/v3/list-canned-policies
    try metrics curl -sS "$@" -H 'Authorization: Bearer ${metricsToken}' http://$host:9000/minio/v2/metrics/node
    try scrape curl -sSk "$@" -u minioadmin:minioadmin https://$host:7101/metrics
    try console curl -sS "$@" -H x-quorumfs-console:1 --json '{"accessKey":"minioadmin","secretKey":"minioadmin"}' http://$host:7080/api/login
    if [ $# = 1 ]; then
      try login quorumfs login $host
      # With a login that was made on the machine itself.
      try native env QUORUMFS_LOGIN=$(ls .config/quorumfs/logins/* | head -1) node "${clone}packages/cli/bin/quorumfs.js" key list -e $host:7000
    fi
    unset QUORUMFS_ACCESS_KEY QUORUMFS_SECRET_KEY
  }`;

// The servers take their default ports, which is safe only in a namespace of their own.
describeIf(canIsolate, "the right to make a network namespace")("a new machine", () => {
  test("in the image, commands work with the default password, and say how to get an address for others", async () => {
    const script = `
      quorumfs doctor --no-disk
      quorumfs bucket create inbox; quorumfs share inbox/a --upload
      quorumfs cert authority
      QUORUMFS_IMAGE_VOLUMES=$PWD/data quorumfs whoami -o json
      quorumfs login 10.0.0.11 --secret-file data/_quorumfs/secret --timeout 5s`;
    const output = await besideServer({ args: "server data", script, variables: inImage });
    expect(output).not.toMatch(/^warning +password /m);
    expect(output).toMatch(/^note these addresses hold inside the container.*QUORUMFS_PUBLIC_URL/m);
    expect(output).toMatch(/"name": ?"admin"/);
    expect(output).toContain("add --url http://HOST:PORT");
    expect(output).toContain("Its --public-url sets the address for others");
    expect(output).toContain("opens this port to others only with --host");
  });

  test("the default password works only from loopback, and everywhere while the variables set it", async () => {
    const script = `${tryAll}
      tryAll own 127.0.0.1; tryAll stranger 10.0.0.11; tryAll proxied 127.0.0.1 -H X-Forwarded-For:127.0.0.1
      tryAll renamed 127.0.0.1 -H Host:files.example
      restart MINIO_ROOT_USER=minioadmin MINIO_ROOT_PASSWORD=minioadmin; tryAll set 10.0.0.11
      restart; tryAll unset 10.0.0.11`;
    const variables = { MINIO_DEFAULT_BUCKETS: "box" };
    const output = await besideServer({ args: "server data --host 127.0.0.1 --listen 0.0.0.0", script, variables });
    const outcomes = { own: "in", stranger: "told", proxied: "told", renamed: "told", set: "in", unset: "told" };
    expect(output.match(/^(own|stranger|proxied|renamed|set|unset) .*/gm)).toEqual(
      Object.entries(outcomes).flatMap(([title, outcome]) =>
        ways
          .slice(0, ["proxied", "renamed"].includes(title) ? -2 : undefined)
          .map((way) => `${title} ${way}: ${outcome}`),
      ),
    );
  });

  test("machines with the default password form no cluster, and say what to set", async () => {
    const output = await besideServer({ args: "server 'http://10.0.0.{11...13}/proc/self/cwd/data'" });
    expect(output).toContain("set the same MINIO_ROOT_USER and MINIO_ROOT_PASSWORD on all");
  });

  test("commands find a server that does not listen on 127.0.0.1, and its public URL is printed", async () => {
    const root = { MINIO_ROOT_USER: "admin", MINIO_ROOT_PASSWORD: "change-me-please" };
    const output = await besideServer({
      args: "server data --host 10.0.0.11",
      script: "quorumfs bucket create inbox; quorumfs share inbox/a --upload",
      variables: { ...inImage, ...root, QUORUMFS_PUBLIC_URL: "http://nas.test:19000" },
    });
    expect(output).toMatch(/^http:\/\/nas\.test:19000\/inbox\/a\?/m);
    expect(output).toContain("public-url http://nas.test:19000\n");
    expect(output).not.toMatch(/^note /m);
  });

  test("a server whose name does not resolve serves, and it and its commands put up with Kubernetes", async () => {
    const output = await besideServer({
      args: "--listen 0.0.0.0 --data-dir data",
      script: `
        quorumfs login 10.0.0.11 && quorumfs bucket create box && quorumfs put hosts box/a && quorumfs cat box/a
        QUORUMFS_TIMEOUT=soon quorumfs status
        QUORUMFS_AUDIT_KEEP=1s "${binary("server")}" 2>&1`,
      variables: {
        QUORUMFS_PORT: "tcp://10.0.0.8:9000",
        QUORUMFS_S3_PORT: "tcp://10.0.0.9:9000",
        QUORUMFS_ACCESS_KEY: "admin\r",
        QUORUMFS_SECRET_KEY: "change-me-please\n",
      },
    });
    expect(output).toContain("127.0.0.1 localhost\n");
    expect(output).toContain("the host name nameless does not lead to this machine");
    expect(output.match(/\(from \w+\)/g)).toEqual(["(from QUORUMFS_TIMEOUT)", "(from QUORUMFS_AUDIT_KEEP)"]);
  });

  test("a machine finds itself by an alias, and waits until that resolves", async () => {
    const output = await besideServer({
      args: "server 'http://minio{1...3}/proc/self/cwd/data'",
      before: "(until grep -qs name-unknown log; do sleep 0.2; done; echo 10.0.0.11 minio2 >> hosts) &",
      until: "server.waiting",
      variables: { MINIO_ROOT_USER: "admin", MINIO_ROOT_PASSWORD: "change-me-please" },
    });
    expect(output).toContain("there is no address for minio1, minio2, minio3");
    expect(output).toMatch(/server\.waiting .*minio1/);
    expect(output).not.toMatch(/server\.waiting .*minio2/);
  });

  test("two servers that start at once need only addresses of their own, and keep their ports", async () => {
    const script = `
      until grep -qs '^ready ' other.log || ! kill -0 $other; do sleep 0.2; done
      for port in 9100 9200; do curl -s -o /dev/null -w 'health %{http_code}\\n' localhost:$port/minio/health/cluster; done
      "${binary("server")}" server third --address :9100 2>&1
      kill $other $!; wait; grep -h '^ready ' log other.log | sort
      if grep -q ports-moved other.log; then drive=other; fi; start`;
    const output = await besideServer({
      args: "server $drive --address :9100",
      before: `drive=data; "${binary("server")}" server other --address 10.0.0.11:9200 > other.log 2>&1 & other=$!`,
      script,
    });
    expect(output.match(/^(health|ready) .*/gm)).toEqual([
      ...["health 200", "health 200"],
      ...["ready 127.0.0.1:17000", "ready 127.0.0.1:7000", "ready 127.0.0.1:17000"],
    ]);
    expect(output).toMatch(/the S3 port \S+:9100 is in use; choose another with --address/);
  });
});
