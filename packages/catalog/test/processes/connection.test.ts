/** How the catalog finds its server: standbys, failovers and TLS, with real PostgreSQL servers. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createServer as createTlsServer } from "node:tls";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { commandScript } from "@quorumfs/platform";
import { type Cluster, localPorts, Program, startCluster } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { connectPostgres } from "../../src/adapters/postgres.js";
import { Postgres } from "./postgres.js";

const host = "127.0.0.1";
const freePort = () => localPorts(1);

let cluster: Cluster;
let client: QuorumFs;
/** The current primary. */
let postgres: Postgres;
let port: number;
const servers: Postgres[] = [];

function catalog(url: string, ...flags: string[]): Program {
  const args = ["-e", cluster.endpoints.join(), "--log-dir", cluster.dataDir, "--postgres", url, ...flags];
  return new Program(commandScript("quorumfs-catalog"), args);
}

function urlOf(...ports: number[]): string {
  return `postgres://test@${ports.map((each) => `${host}:${each}`).join()}/postgres?connect_timeout=2`;
}

function untilListed(path: string, server = postgres): Promise<void> {
  // Pause between polls, because each query starts a process in the server.
  const isListed = async () => {
    await sleep(200);
    return (await server.rows(`SELECT 1 FROM file WHERE path = '${path}'`)).length === 1;
  };
  return cluster.waitUntil(`${path} is in the table`, isListed);
}

async function expectFollowed(path: string): Promise<void> {
  await client.put(`files/${path}`, path);
  await untilListed(path);
}

async function addStandby() {
  const standbyPort = await freePort();
  const standby = await postgres.createStandby(standbyPort);
  servers.push(standby);
  const promote = async () => {
    await standby.execute("SELECT pg_promote()");
    [postgres, port] = [standby, standbyPort];
  };
  return { standby, standbyPort, promote };
}

/** A proxy to the server that can go silent, as if the server had lost power. */
async function startLink(serverPort: number) {
  const sockets: Socket[] = [];
  let isCut = false;
  const link = createServer((near) => {
    const far = connect(serverPort, host);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.push(from.on("data", (bytes) => isCut || to.write(bytes)).on("error", () => undefined));
    }
  }).listen(0, host);
  await once(link, "listening");
  return {
    port: (link.address() as AddressInfo).port,
    cut: () => void (isCut = true),
    [Symbol.dispose]() {
      link.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

describeWith("initdb")("quorumfs-catalog", () => {
  beforeAll(async () => {
    port = await freePort();
    [cluster, postgres] = await Promise.all([
      startCluster({ nodes: 1, superNode: { partitions: 4 } }),
      Postgres.create(port),
    ]);
    servers.push(postgres);
    client = await cluster.client();
    expect(await catalog(urlOf(port), "--once").ended).toMatchObject({ code: 0 });
  });

  afterAll(() => Promise.all([cluster.close(), ...servers.map((server) => server.close())]));

  test("waits until its standby is promoted, and reconnects when that becomes read-only or its tables are dropped", async () => {
    const { standbyPort, promote } = await addStandby();
    await using running = catalog(urlOf(standbyPort));
    await running.said("the server is a standby");
    expect(running.stdout).toBe("");
    await promote();
    await running.said(/^ready/m);
    await expectFollowed("promoted");

    await postgres.execute("ALTER SYSTEM SET default_transaction_read_only = on");
    await postgres.execute("SELECT pg_reload_conf()");
    await running.said(/catalog\.disconnected.*read-only transaction/);
    await postgres.execute("ALTER SYSTEM RESET default_transaction_read_only");
    await postgres.execute("SELECT pg_reload_conf()");
    await expectFollowed("writable");
    // The catalog's transactions can deadlock with this one.
    const drop = () => postgres.execute("DROP SCHEMA public CASCADE").then(() => true);
    await cluster.waitUntil("the tables are dropped", drop);
    await untilListed("writable");
  });

  test("abandons an unresponsive primary, and replays the changes that the new primary missed", async () => {
    const { standby, standbyPort, promote } = await addStandby();
    using link = await startLink(port);
    await using running = catalog(urlOf(standbyPort, link.port));
    await expectFollowed("before");
    await untilListed("before", standby);
    await standby.reconfigure({ "postgresql.auto.conf": "" });
    await expectFollowed("missed");
    link.cut();
    await promote();
    await running.said("another one has become the primary");
    await untilListed("missed");
    await expectFollowed("after");
  });

  test("exits if its role may not write", async () => {
    await postgres.execute("CREATE ROLE reader LOGIN IN ROLE pg_read_all_data");
    await using running = catalog(urlOf(port).replace("test@", "reader@"));
    expect(await running.ended).toMatchObject({ code: 8 });
  });

  describe("sslmode", () => {
    const modes = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];
    const isEncrypted = "SELECT ssl::text FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
    const file = (name: string) => join(cluster.dataDir, name);
    const urlWith = (query: string, user = "test", name = host) =>
      `postgres://${user}@${name}:${port}/postgres?${query}`;

    /** @returns "true" with TLS, "false" without, or "refused" */
    async function outcome(url: string): Promise<string | undefined> {
      const database = await connectPostgres(url).catch(() => undefined);
      if (!database) return "refused";
      const [row] = await database.query<{ ssl: string }>(isEncrypted);
      await database.close();
      return row?.ssl;
    }

    /** Compares with psql, and so with libpq itself. */
    async function expectAsLibpq(urls: readonly string[]): Promise<void> {
      for (const url of urls) {
        const expected = await postgres.execute(isEncrypted, url).catch(() => "refused");
        expect([url, await outcome(url)]).toEqual([url, expected.trim()]);
      }
    }

    test("behaves as in libpq against a server without TLS", async () => {
      await expectAsLibpq([...modes.map((mode) => urlWith(`sslmode=${mode}`)), `${postgres.url}&sslmode=require`]);
      expect(await outcome(urlWith("sslmode=prefer"))).toBe("false");
      await expect(connectPostgres(urlWith("sslmode=prefer", "stranger"))).rejects.toMatchObject({
        code: "permission_denied",
      });
      await expect(connectPostgres(urlWith("sslmode=requier"))).rejects.toMatchObject({ code: "invalid_argument" });
    });

    test("behaves as in libpq for each kind of certificate and pg_hba.conf rule", async () => {
      for (const name of ["localhost", "other", "certified"]) {
        const key = [
          "-newkey",
          "ec",
          "-pkeyopt",
          "ec_paramgen_curve:prime256v1",
          "-nodes",
          "-keyout",
          file(`${name}.key`),
        ];
        await promisify(execFile)("openssl", [
          "req",
          "-x509",
          ...key,
          "-subj",
          `/CN=${name}`,
          "-out",
          file(`${name}.crt`),
        ]);
      }
      await postgres.execute("CREATE ROLE encrypted LOGIN; CREATE ROLE plain LOGIN; CREATE ROLE certified LOGIN");
      const rules = ["local all all trust", "host all test all trust", "hostssl all encrypted all trust"];
      await postgres.reconfigure({
        "server.crt": readFileSync(file("localhost.crt")),
        "server.key": readFileSync(file("localhost.key")),
        "clients.crt": readFileSync(file("certified.crt")),
        "postgresql.auto.conf": "ssl = on\nssl_ca_file = 'clients.crt'",
        "pg_hba.conf": [...rules, "hostnossl all plain all trust", "hostssl all certified all cert"].join("\n"),
      });
      const trusted = `sslrootcert=${file("localhost.crt")}`;
      const identity = `sslcert=${file("certified.crt")}&sslkey=${file("certified.key")}`;
      await expectAsLibpq([
        urlWith(""),
        ...modes.flatMap((mode) => [
          ...["test", "encrypted", "plain"].map((user) => urlWith(`sslmode=${mode}`, user)),
          urlWith(`sslmode=${mode}&${trusted}`),
          urlWith(`sslmode=${mode}&${trusted}&${identity}`, "certified", "localhost"),
          urlWith(`sslmode=${mode}&sslrootcert=${file("other.crt")}`),
        ]),
      ]);
      expect(await outcome(urlWith(`sslmode=verify-full&${trusted}`, "test", "localhost"))).toBe("true");
      expect(await outcome(urlWith("ssl=true"))).toBe("refused");
      expect(await outcome(urlWith("sslmode=no-verify"))).toBe("true");
      await expectAsLibpq([urlWith("sslmode=disable&sslmode=require"), urlWith("channel_binding=require")]);
    });

    test("checks the certificate of a server that begins with TLS", async () => {
      const identity = { cert: readFileSync(file("localhost.crt")), key: readFileSync(file("localhost.key")) };
      await using front = createTlsServer(identity, (near) => {
        near
          .on("error", () => undefined)
          .pipe(connect(port, host).on("error", () => undefined))
          .pipe(near);
      }).listen(0, host);
      await once(front, "listening");
      const direct = `postgres://test@localhost:${front.address().port}/postgres?sslnegotiation=direct`;
      // The server behind the proxy sees no TLS.
      expect(await outcome(`${direct}&sslrootcert=${file("localhost.crt")}`)).toBe("false");
      expect(await outcome(`${direct}&sslrootcert=${file("other.crt")}`)).toBe("refused");
    });
  });
});
