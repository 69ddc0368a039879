/** Runs the image, and the manual's commands for containers. containers/engine.ts says how to add a test. */
import { afterEach, expect, jest, test } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import { baseImage, describeWithEngine, version } from "../containers/engine.js";
import { repository } from "./manual/blocks.js";
import { composeCluster, composeExec, composeUp, runImage } from "./manual/release-blocks.js";
import { timeoutMs } from "./shell.js";

jest.setTimeout(timeoutMs);

const s3 = (key: string, url: string, flags = "") =>
  `curl -sSk --fail-with-body --aws-sigv4 aws:amz:us-east-1:s3 -u ${key} -H x-amz-content-sha256:UNSIGNED-PAYLOAD ${flags} ${url}`;

const appKey = "app:change-this-secret";
const withKey = "-e QUORUMFS_ACCESS_KEY=app -e QUORUMFS_SECRET_KEY=change-this-secret -e QUORUMFS_BUCKETS=uploads";
const withRoot = "-e MINIO_ROOT_USER=admin -e MINIO_ROOT_PASSWORD=change-me-please";
const object = "https://127.0.0.1:9000/uploads/a";

describeWithEngine("in containers", (engine) => {
  afterEach(() => engine.clear());

  async function start(args: string): Promise<void> {
    await engine.run(`docker run --detach --name store --publish 9000:9000 ${args}`);
    await engine.healthy("store");
  }

  const remove = () => engine.run("docker stop --time 60 store; docker rm --volumes store");

  async function expectCleanLog(): Promise<void> {
    const log = await engine.run("docker logs store 2>&1");
    expect(log).toMatch(/^s3 https?:\/\/127\.0\.0\.1:9000$/m);
    expect(log).not.toMatch(
      /^\S+ error |tls\.certificate-(?!renewed)|cache-ignored|(\/\/|^ready |login )[\da-f]{12}:\d/m,
    );
  }

  test("the image adds at most 60 MB to its base, and has curl, wget and /opt/bin/minio", async () => {
    const sizes = await engine.run(`docker image inspect --format '{{.Size}}' quorumfs ${baseImage}`);
    const [image, base] = sizes.split("\n").map(Number);
    expect(image - base).toBeLessThanOrEqual(60e6);
    const programs = "curl --version && wget --version && /opt/bin/minio --version";
    expect(await engine.run(`docker run --rm quorumfs sh -c '${programs}'`)).toContain(version);
  });

  test("any user starts from cached bytecode, also on a read-only file system", async () => {
    const commands = "for name in quorumfs quorumfs-server quorumfs-datanode; do $name --version; done";
    const flags = "--rm --user 12345 --read-only -e NODE_DEBUG_NATIVE=COMPILE_CACHE";
    const log = await engine.run(`docker run ${flags} quorumfs sh -c '${commands}' 2>&1`);
    const accepted = log.match(/(?<=bundle\/)quorumfs[\w-]*(?=\.js was accepted)/g);
    expect(accepted).toEqual(["quorumfs", "quorumfs-server", "quorumfs-datanode"]);
  });

  test("README.md: run the image; a new container has the data, and logs no error and no id", async () => {
    const command = runImage.fill({ "docker run": "docker run --detach --name store" }).text;
    const key = "admin:change-me-please";
    await engine.run(command);
    await engine.healthy("store");
    await engine.run(s3(key, "http://127.0.0.1:9000/photos", "-X PUT"));
    await engine.run(s3(key, "http://127.0.0.1:9000/photos/a", "-X PUT -d hello"));
    expect(await engine.run("curl -fsS http://127.0.0.1:9001/")).toContain("QuorumFS");
    await remove();
    await engine.run(command);
    await engine.healthy("store");
    expect(await engine.run(s3(key, "http://127.0.0.1:9000/photos/a"))).toBe("hello");
    await expectCleanLog();
  });

  test("our command works on a directory of root's; after a chown, another user, port and container's SDK do too", async () => {
    const args = `--network app ${withKey} --volume "$PWD/roots:/var/lib/quorumfs" quorumfs --port 6000`;
    await engine.run("mkdir -m 755 roots; docker network inspect app || docker network create app");
    const refusal = { code: 2, stderr: expect.stringContaining("chown -R 12345:12345") };
    expect(await engine.spawn(`docker run --rm --user 12345:12345 ${args}`).finish()).toMatchObject(refusal);
    await start(args);
    await engine.run(s3(appKey, object, "-X PUT -d hello"));
    await remove();
    expect(await engine.spawn(`docker run --rm --user 12345:12345 ${args}`).finish()).toMatchObject(refusal);
    await engine.run("chown -R 12345:12345 roots");
    await start(`--user 12345:12345 ${args} --no-one-process`);
    expect(await engine.run(s3(appKey, object))).toBe("hello");
    await expectCleanLog();

    const read = "quorumfs login -q store:6000; quorumfs cat uploads/a";
    expect(await engine.run(`docker run --rm --network app ${withKey} quorumfs sh -ec '${read}'`)).toContain("hello");
    // The health check fails once the DataNode stands still.
    const script = `
          kill -STOP $(grep -la "quorumfs-[d]atanode" /proc/[0-9]*/cmdline | cut -d / -f 3)
          while /opt/quorumfs/deploy/docker/healthcheck.sh; do sleep 1; done`;
    expect(await engine.run("docker exec --interactive store sh -e", script)).toContain('"waiting"');
  });

  test("--disks takes new disks of root's, one of them at the image's path, and a new container finds the data", async () => {
    await engine.run("for disk in a b; do mkdir /run/$disk; mount -t tmpfs -o size=2g,mode=755 tmpfs /run/$disk; done");
    const args = `${withKey} -v /run/a:/data -v /run/b:/mnt/b quorumfs --disks /data,/mnt/b`;
    await start(args);
    await engine.run(s3(appKey, object, "-X PUT -d hello"));
    await remove();
    await start(args);
    expect(await engine.run(s3(appKey, object))).toBe("hello");
    await expectCleanLog();
  });

  test("any user can use a new volume, and at 256 MiB, four parallel uploads or appends of 16 MiB kill no process", async () => {
    await start(`--user 12345 --memory 256m --memory-swap 256m ${withKey} --volume data:/var/lib/quorumfs quorumfs`);
    await engine.run("head -c 16M /dev/urandom > large");
    for (const flags of ["-T large", `-T large -H x-amz-write-offset-bytes:${16 * 2 ** 20}`])
      await Promise.all([1, 2, 3, 4].map((number) => engine.run(s3(appKey, `${object}${number}`, flags))));
    await engine.run(`${s3(appKey, `${object}4`)} | cmp - <(cat large large)`);
    expect(await engine.run("docker logs store 2>&1")).not.toContain("process-exited");
  });

  test("a set-up script uses mc and mkdir inside the server's container, as any user", async () => {
    await start(`--user 12345 --read-only --tmpfs /tmp ${withRoot} --volume data:/data quorumfs server /data`);
    const script = `
          mc ready local
          mc alias set own http://localhost:9000 admin change-me-please
          mkdir -p /tmp/site/css /data/late; echo hello > /tmp/site/css/a.css
          mc mb --ignore-existing own/web; mc cp -r /tmp/site/ own/web; mc anonymous set download own/web
          mc admin user add own app app-secret; mc admin policy attach own readwrite --user app
          timeout 120 sh -c 'until mc stat local/late; do sleep 1; done'`;
    await engine.run("docker exec --interactive store sh -e", script);
    expect(await engine.run("curl -fsS http://127.0.0.1:9000/web/css/a.css")).toBe("hello\n");
    await engine.run(s3("app:app-secret", "http://127.0.0.1:9000/late/a", "-X PUT -d hello"));
    expect(await engine.spawn("docker exec store mc admin heal own").finish()).toMatchObject({ code: 1 });
    expect(await engine.run("docker logs store 2>&1")).toMatch(/^API: http:/m);
  });

  test("docs/guides/OPERATIONS.md: start with Compose, and run commands inside", async () => {
    const compose = engine.spawn(`cd ${repository}; ${composeUp.text}`);
    try {
      await compose.said(/\| ready /);
      await engine.healthy("quorumfs-quorumfs-1");
      await engine.run(s3("quorumfs:change-me-please", "http://127.0.0.1:9000/uploads/a", "-X PUT -d hello"));
      expect(await engine.run("curl -fsSk https://127.0.0.1:7080/")).toContain("QuorumFS");
      expect(await engine.run(`cd ${repository}; ${composeExec.text}`)).toContain("quorumfs:7001");
    } finally {
      await compose.stop("SIGKILL");
    }
  });

  testWith("podman")("docs/guides/OPERATIONS.md: three machines with Compose, of which one may fail", async () => {
    await engine.run(
      "ip address add 10.0.0.1/24 dev lan; (umask 077; docker run --rm quorumfs quorumfs secret > secret)",
    );
    for (const machine of [11, 12, 13]) {
      // A machine is a network of its own, with its own entrance to the engine.
      await engine.run(`
          ip netns add m${machine}
          ip link add m${machine} up master lan type veth peer eth0 netns m${machine}
          printf '%s\\n' 'link set lo up' 'link set eth0 up' 'address add 10.0.0.${machine}/24 dev eth0' | ip -n m${machine} -batch -
          mkdir m${machine}; cp -p secret ${repository}deploy/docker/compose.cluster.yaml m${machine}; cd m${machine}
          export DOCKER_HOST=unix:///run/m${machine}.sock COMPOSE_PROJECT_NAME=m${machine}
          nsenter --net=/run/netns/m${machine} podman system service --time=0 $DOCKER_HOST &> /dev/null < /dev/null &
          until [ -S /run/m${machine}.sock ]; do sleep 0.2; done
          ${composeCluster.text}`);
    }
    for (const machine of [11, 12, 13]) {
      // With the host's network, podman runs the check in that of its caller.
      const healthcheck = `nsenter --net=/run/netns/m${machine} podman healthcheck run m${machine}-quorumfs-1`;
      await engine.run(
        `until ${healthcheck}; do [ $SECONDS -lt 480 ] || { docker logs m${machine}-quorumfs-1; exit 1; }; sleep 4; done`,
      );
    }
    const on = (machine: number, script: string) =>
      engine.run(
        `docker exec m${machine}-quorumfs-1 sh -ec 'quorumfs login -q 10.0.0.${machine} --secret-file /run/secrets/secret; ${script}'`,
      );
    await on(11, "echo hello | quorumfs put - files/a");
    await engine.run("docker stop --time 0 m11-quorumfs-1");
    expect(await on(12, "quorumfs cat files/a")).toContain("hello");
  });
});
