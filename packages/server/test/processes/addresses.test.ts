/** What a new user is told, on a machine of the test's own: 10.0.0.11, with the default ports and without DNS. */
import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, jest, test } from "@jest/globals";
import { binary, buildOnce, buildTimeoutMs, clone, fastStart } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";

jest.setTimeout(400_000);
beforeAll(() => void buildOnce(), buildTimeoutMs);

const canIsolate = spawnSync("unshare", ["--net", "--uts", "ip", "link", "set", "lo", "up"]).status === 0;
const inImage = { QUORUMFS_IMAGE_VOLUMES: "none" };

/** Starts a server, and runs the script once its log has a line. @returns the output of both */
async function besideServer({ args, until = "^ready ", script = "", variables = {} }): Promise<string> {
  const home = mkdtempSync(join(tmpdir(), "quorumfs-addresses-"));
  const whole = `
    ip link set lo up; ip address add 10.0.0.11/32 dev lo; hostname nameless
    quorumfs() { node "${clone}packages/cli/bin/quorumfs.js" "$@" 2>&1; }
    "${binary("server")}" ${args} > log 2>&1 &
    until grep -qs '${until}' log || ! kill -0 $! || [ $SECONDS -gt 180 ]; do sleep 0.2; done
    ${script}
    kill -9 $!; wait; cat log`;
  const options = { cwd: home, env: { ...fastStart, PATH: process.env["PATH"], HOME: home, ...variables } };
  try {
    return (await promisify(execFile)("unshare", ["--net", "--uts", "bash", "-c", whole], options)).stdout;
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}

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
    expect(output).toMatch(/^warning +password /m);
    expect(output).toMatch(/^note these addresses hold inside the container.*QUORUMFS_PUBLIC_URL/m);
    expect(output).toMatch(/"name": ?"admin"/);
    expect(output).toContain("add --url http://HOST:PORT");
    expect(output).toContain("Its --public-url sets the address for others");
    expect(output).toContain("opens this port to others only with --host");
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

  test("a server that cannot resolve its own name says what to do", async () => {
    const output = await besideServer({ args: "--listen 0.0.0.0", until: "server.name-unknown" });
    expect(output).toContain("nameless does not resolve; add it to /etc/hosts, or start with --host");
  });
});
