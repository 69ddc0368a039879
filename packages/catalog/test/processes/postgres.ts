import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);
const debian = "/usr/lib/postgresql";
const programs = [
  ...(existsSync(debian) ? readdirSync(debian).map((version) => join(debian, version, "bin")) : []),
  ...(process.env["PATH"] ?? "").split(delimiter),
].find((directory) => existsSync(join(directory, "initdb")));

export const hasPostgres = programs !== undefined;

// PostgreSQL refuses to run as root. The user "nobody" may not be able to enter root's temporary directory.
const nobody = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : undefined;
const program = (name: string): string => join(programs ?? "", name);

/**
 * A private PostgreSQL server for one test. It listens on a socket in a temporary directory, and on loopback if it is
 * given a port.
 */
export class Postgres {
  readonly #directory = mkdtempSync(join(nobody ? "/tmp" : tmpdir(), "quorumfs-pg-"));
  readonly url: string;
  readonly #listenArgs: readonly string[];
  #server: ChildProcess | undefined;

  private constructor(port: number | undefined) {
    this.url = `postgres://test@/postgres?host=${this.#directory}&port=${port ?? 5432}`;
    this.#listenArgs = ["-p", String(port ?? 5432), "-h", port === undefined ? "" : "127.0.0.1"];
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
    const json = await this.execute(`SELECT coalesce(json_agg(found), '[]') FROM (${select}) AS found`);
    return (JSON.parse(json) as Record<string, unknown>[]).map((row) => Object.values(row));
  }

  async close(): Promise<void> {
    await this.crash();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
