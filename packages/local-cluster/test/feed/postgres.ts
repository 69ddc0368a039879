import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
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

/** A PostgreSQL server of a test's own, on a socket in a temporary directory. */
export class Postgres {
  readonly #directory = mkdtempSync(join(nobody ? "/tmp" : tmpdir(), "quorumfs-pg-"));
  readonly url = `postgres://test@/postgres?host=${this.#directory}&port=5432`;
  #server: ChildProcess | undefined;

  static async create(): Promise<Postgres> {
    const postgres = new Postgres();
    const cwd = postgres.#directory;
    if (nobody) chownSync(cwd, nobody.uid, nobody.gid);
    await run(
      program("initdb"),
      ["-D", "data", "-U", "test", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"],
      { ...nobody, cwd },
    );
    await postgres.start();
    return postgres;
  }

  async start(): Promise<void> {
    const cwd = this.#directory;
    const server = spawn(program("postgres"), ["-D", "data", "-k", cwd, "-p", "5432", "-h", "", "-F"], {
      ...nobody,
      cwd,
    });
    this.#server = server;
    let said = "";
    await new Promise<void>((resolve, reject) => {
      server.on("error", reject).on("exit", () => reject(new Error(said)));
      server.stderr.on("data", (text: Buffer) => {
        said += text.toString();
        if (said.includes("ready to accept connections")) resolve();
      });
    });
  }

  /** Without a checkpoint: the next start has to recover. */
  async crash(): Promise<void> {
    if (this.#server?.kill("SIGQUIT")) await once(this.#server, "exit");
    this.#server = undefined;
  }

  async execute(sql: string): Promise<string> {
    const options = { maxBuffer: 2 ** 28, env: { ...process.env, PGCLIENTENCODING: "UTF8" } };
    return (await run(program("psql"), ["-XAt", "-c", sql, this.url], options)).stdout;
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
