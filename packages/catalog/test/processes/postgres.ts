import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { pathOf } from "@quorumfs/test-support";
import pg from "pg";

const run = promisify(execFile);

// PostgreSQL refuses to run as root. The user "nobody" may not be able to enter root's temporary directory.
const nobody = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : undefined;
/** The others lie beside `initdb`, which may be on the PATH as a link. */
const program = (name: string): string => join(dirname(realpathSync(pathOf("initdb") ?? "")), name);

/**
 * A private PostgreSQL server for one test. It listens on a socket in a temporary directory, and on loopback if it is
 * given a port.
 */
export class Postgres {
  readonly #directory = mkdtempSync(join(nobody ? "/tmp" : tmpdir(), "quorumfs-pg-"));
  readonly url: string;
  readonly #port: number;
  readonly #listenArgs: readonly string[];
  #server: ChildProcess | undefined;

  private constructor(port: number | undefined) {
    this.#port = port ?? 5432;
    this.url = `postgres://test@/postgres?host=${this.#directory}&port=${this.#port}`;
    this.#listenArgs = ["-p", String(this.#port), "-h", port === undefined ? "" : "127.0.0.1"];
    if (nobody) chownSync(this.#directory, nobody.uid, nobody.gid);
  }

  static async create(port?: number): Promise<Postgres> {
    const postgres = new Postgres(port);
    const cwd = postgres.#directory;
    await run(
      program("initdb"),
      ["-D", "data", "-U", "test", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"],
      { ...nobody, cwd },
    );
    await postgres.start();
    return postgres;
  }

  /** Starts a read-only copy that follows this server by streaming replication. */
  async createStandby(port: number): Promise<Postgres> {
    const standby = new Postgres(port);
    const args = ["-d", this.url, "-D", "data", "--write-recovery-conf", "--checkpoint=fast", "--no-sync"];
    await run(program("pg_basebackup"), args, { ...nobody, cwd: standby.#directory });
    await standby.start();
    return standby;
  }

  /** Puts files into the data directory, and restarts the server. */
  async reconfigure(files: Readonly<Record<string, string | Buffer>>): Promise<void> {
    await this.crash();
    for (const [name, content] of Object.entries(files)) {
      const path = join(this.#directory, "data", name);
      writeFileSync(path, content, { mode: 0o600 });
      if (nobody) chownSync(path, nobody.uid, nobody.gid);
    }
    await this.start();
  }

  async start(): Promise<void> {
    const cwd = this.#directory;
    const server = spawn(program("postgres"), ["-D", "data", "-k", cwd, ...this.#listenArgs, "-F"], {
      ...nobody,
      cwd,
    });
    this.#server = server;
    let said = "";
    await new Promise<void>((resolve, reject) => {
      server.on("error", reject).on("exit", () => reject(new Error(said)));
      server.stderr.on("data", (text: Buffer) => {
        said += text.toString();
        if (said.includes("ready to accept")) resolve();
      });
    });
  }

  /** Stops the server without a checkpoint, so that the next start has to recover. */
  async crash(): Promise<void> {
    if (this.#server?.kill("SIGQUIT")) await once(this.#server, "exit");
    this.#server = undefined;
  }

  async execute(sql: string, url = this.url): Promise<string> {
    const options = { maxBuffer: 2 ** 28, env: { ...process.env, PGCLIENTENCODING: "UTF8" } };
    return (await run(program("psql"), ["-XAt", "-c", sql, url], options)).stdout;
  }

  /** The values of each row, in the order of the columns. */
  async rows(select: string): Promise<unknown[][]> {
    // Tests poll this, and psql would cost a process each time.
    const client = new pg.Client({ host: this.#directory, port: this.#port, user: "test", database: "postgres" });
    await client.connect();
    try {
      const { rows } = await client.query(`SELECT row_to_json(found) AS json FROM (${select}) AS found`);
      return rows.map(({ json }) => Object.values(json));
    } finally {
      await client.end();
    }
  }

  async close(): Promise<void> {
    await this.crash();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
