/** Compose files for those who come from MinIO. CI runs the same commands as processes, in the server's tests. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "@jest/globals";
import { clone, pathOf, waitUntil } from "@quorumfs/test-support";
import { timeoutMs } from "../install/shell.js";
import type { Engine } from "./engine.js";

const servers = [1, 2, 3, 4];

/** Laid out as MinIO's own example: two volumes for each server, and no setting but the drives and the root user. */
function fourServers(): string {
  const serviceOf = (number: number) => ({
    image: "quorumfs",
    hostname: `minio${number}`,
    command: "server --console-address :9001 http://minio{1...4}/data{1...2}",
    environment: { MINIO_ROOT_USER: "minioadmin", MINIO_ROOT_PASSWORD: "minioadmin" },
    ports: [`${9000 + number}:9000`],
    volumes: [1, 2].map((drive) => `data${number}-${drive}:/data${drive}`),
    healthcheck: { test: ["CMD", "mc", "ready", "local"], interval: "5s", timeout: "5s", retries: 5 },
  });
  const names = servers.flatMap((number) => [`data${number}-1`, `data${number}-2`]);
  return JSON.stringify({
    name: "four",
    services: Object.fromEntries(servers.map((number) => [`minio${number}`, serviceOf(number)])),
    volumes: Object.fromEntries(names.map((name) => [name, {}])),
  });
}

const s3 = (key: string, place: string, flags = "") =>
  `curl -fsS --retry 5 --aws-sigv4 aws:amz:us-east-1:s3 -u ${key} -H x-amz-content-sha256:UNSIGNED-PAYLOAD ${flags} http://127.0.0.1:${place}`;

export function testFromMinio(engine: Engine): void {
  afterEach(() => engine.clear());

  test("four servers get healthy, can be recreated, and one may fail", async () => {
    const key = "minioadmin:minioadmin";
    const up = async () => {
      await engine.run("docker compose up --detach");
      for (const number of servers) await engine.healthy(`four-minio${number}-1`);
    };
    writeFileSync(join(engine.home, "compose.yaml"), fourServers());
    await up();
    await engine.run(`seq 1000000 > large; ${s3(key, "9001/notes", "-X PUT")}; ${s3(key, "9002/notes/a", "-T large")}`);
    await engine.run("docker compose down");
    await up();
    const login = "QUORUMFS_ACCESS_KEY=minioadmin QUORUMFS_SECRET_KEY=minioadmin quorumfs login -q minio2";
    const list = `${login} >&2; quorumfs wait --in-sync -q; quorumfs node list -o json`;
    expect(JSON.parse(await engine.run(`docker exec four-minio2-1 sh -ec '${list}'`))).toHaveLength(servers.length);
    await engine.run("docker kill four-minio1-1");
    await engine.run(`${s3(key, "9004/notes/a")} | cmp - large; ${s3(key, "9003/notes/b", "-T large")}`);
  });

  test("three servers with 384 MiB each code four parallel uploads of 16 MiB, and decode them with one server down", async () => {
    const key = "minioadmin:minioadmin";
    const inParallel = (script: (name: number) => string) =>
      Promise.all([1, 2, 3, 4].map((name) => engine.run(script(name))));
    const client = (command: string) =>
      engine.run(
        `docker run --rm --network small --env=QUORUMFS_{ACCESS,SECRET}_KEY=minioadmin quorumfs sh -ec 'quorumfs login -q small1; ${command}'`,
      );
    await engine.run(`
      docker network inspect small || docker network create small
      head -c 16M /dev/urandom > large
      for number in 1 2 3; do
        docker run --detach --name small$number --hostname small$number --network small --publish 900$number:9000 \\
          --memory 384m --memory-swap 384m --env=MINIO_ROOT_{USER,PASSWORD}=minioadmin quorumfs server 'http://small{1...3}/data'
      done`);
    for (const number of [1, 2, 3]) await engine.healthy(`small${number}`);
    // The first scheme is refused unless every SuperNode names its release within three seconds.
    await waitUntil(
      "the cluster takes a scheme",
      () => client("quorumfs bucket create coded --store 2+1 --after 0s").then(() => true),
      timeoutMs,
    );
    await client("quorumfs bucket create later");
    for (const bucket of ["coded", "later"]) await inParallel((name) => s3(key, `9001/${bucket}/${name}`, "-T large"));
    await client("quorumfs bucket set later --store 2+1 --after 0s --yes; quorumfs wait --in-sync");
    await engine.run("docker kill small3");
    for (const bucket of ["coded", "later"])
      await inParallel((name) => `${s3(key, `9001/${bucket}/${name}`)} | cmp - large`);
    expect(await engine.run("for number in 1 2 3; do docker logs small$number 2>&1; done")).not.toContain(
      "process-exited",
    );
  });

  test("compose.from-minio.yaml moves an old volume to a new one, on which a user finds its object", async () => {
    const compose = `docker compose -f ${clone}deploy/docker/compose.from-minio.yaml`;
    const settings =
      "export OLD_IMAGE=old-minio OLD_VOLUME=old MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=change-me-please";
    const start = "docker run --detach --name store --publish 9000:9000 -e MINIO_ROOT_USER -e MINIO_ROOT_PASSWORD";
    const fill = `mc ready m; mc mb --with-versioning m/notes; echo milk | mc pipe m/notes/a
      mc admin user add m app app-secret; mc admin policy attach m readonly --user app`;
    await engine.run(`${settings}
      tar -h -C "$(dirname ${pathOf("minio")})" -c minio |
        docker import --change 'ENTRYPOINT ["/minio"]' --change 'ENV HOME=/ MINIO_UPDATE=off' - old-minio
      ${start} --volume old:/data old-minio server /data
      docker run --rm --network container:store -e MC_HOST_m=http://admin:change-me-please@localhost:9000 quorumfs sh -ec '${fill}'
      docker stop store; docker rm store`);
    const output = await engine.run(`${settings}; ${compose} run --rm import; ${compose} down`);
    expect(output).toMatch(/^compared .*: no differences/m);
    await engine.run(`${settings}; ${start} --volume quorumfs-data:/data quorumfs server /data`);
    await engine.healthy("store");
    expect(await engine.run(s3("app:app-secret", "9000/notes/a"))).toBe("milk\n");
  });
}
