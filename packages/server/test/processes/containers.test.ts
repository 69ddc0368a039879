/** The image and its volumes, in namespaces as a container engine makes them. It needs Linux and root. */
import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest } from "@jest/globals";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";
import { testIf } from "@quorumfs/test-support/needs";
import { canRunContainers, Container, credentials, imagePaths, newVolume } from "../support/container.js";

jest.setTimeout(600_000);
const testAsRoot = testIf(canRunContainers, "the right to make namespaces");

const styles = {
  ours: {
    command: ["quorumfs-server"],
    variables: { QUORUMFS_ACCESS_KEY: credentials.user, QUORUMFS_SECRET_KEY: credentials.password },
  },
  minio: {
    command: ["server", "/data"],
    variables: { MINIO_ROOT_USER: credentials.user, MINIO_ROOT_PASSWORD: credentials.password },
  },
};
const ready = /^ready /m;
let scratch: string;

beforeAll(() => {
  buildOnce();
  scratch = mkdtempSync(join(tmpdir(), "quorumfs-containers-"));
}, buildTimeoutMs);

afterAll(() => rmSync(scratch, { recursive: true, force: true }));

function run(style: keyof typeof styles, volumes: Readonly<Record<string, string>>): Container {
  return new Container({ scratch, volumes, ...styles[style] });
}

// image-volume.test.ts checks the choice of the volume for both commands.
testAsRoot(
  "a second container on a volume at MinIO's path waits, even if the lock files are deleted, and then has the data",
  async () => {
    const volume = newVolume(scratch, imagePaths.minio, "shared");
    const volumes = { [imagePaths.minio]: volume };
    await using first = run("ours", volumes);
    await first.said(ready);
    await first.s3("PUT", "notes");
    await first.s3("PUT", "notes/a", "Bring milk.");
    expect(first.output).toContain("so the data is in /data/_quorumfs");
    expect(readdirSync(join(volume, "_quorumfs/logs"))).toContain("server.log");
    await using second = run("minio", volumes);
    await second.said(/another server uses \/data\/_quorumfs \(process 1 on c\d+\)/);
    await expect(second.s3("GET", "notes/a")).rejects.toThrow("onnect");
    await second.stop("SIGTERM");

    // To a newcomer, this is also what a server of 0.3.0 looks like: only its stores have kernel locks.
    execFileSync("find", [volume, "-iname", "lock", "-delete"]);
    await using third = run("ours", volumes);
    await third.said(/another server uses/);
    await first.s3("PUT", "notes/b", "Written while the other waits.");
    expect(third.output).not.toMatch(/datanode|supernode/);
    await first.stop("SIGKILL");
    await third.said(ready);
    expect(await third.s3("GET", "notes/[a-b]")).toBe("Bring milk.Written while the other waits.");
  },
);

testAsRoot("a container stops if it may not write to the only volume that is mounted", async () => {
  const volume = newVolume(scratch, imagePaths.minio, "of-root");
  chmodSync(volume, 0o755);
  // The entrypoint would give an empty one to the user.
  writeFileSync(join(volume, "notes"), "");
  await using container = run("ours", { [imagePaths.minio]: volume });
  expect(await container.ended).toBe(2);
  expect(container.output).toContain("user 1000 may not write to /data");
});
