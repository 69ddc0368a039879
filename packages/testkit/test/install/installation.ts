/** Packs QuorumFS and installs it globally, once for all tests. It follows the README, in a fresh clone. */
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buildOnce } from "@quorumfs/test-support";
import { Folder } from "./folder.js";
import { block, repository } from "./manual/blocks.js";
import { bash, Job, npmSettings, removeTree } from "./shell.js";

const packAndInstall = block("README.md", "npm run pack");
const kept = process.env["QUORUMFS_TEST_INSTALLATION"];

export class Installation {
  readonly directory = kept ?? join(tmpdir(), `quorumfs-installation-${randomUUID()}`);
  readonly clone = join(this.directory, "clone");
  /** A repository with one commit, which has the sources of the clone. */
  readonly gitDirectory = join(this.directory, "quorumfs.git");
  /** The install prefix, in place of /usr/local. */
  readonly prefix = join(this.directory, "prefix");
  readonly package = join(this.prefix, "lib/node_modules/quorumfs");
  /** Any user may write here. */
  readonly bytecode = join(this.directory, "node_modules/.cache/test-bytecode");

  readonly #further: (() => Promise<unknown>)[] = [];
  readonly #folders: Promise<Folder>[] = [];
  #installing: Promise<void> | undefined;

  async make(): Promise<void> {
    if (!existsSync(this.package)) await this.#packAndInstall();
    mkdirSync(this.bytecode, { recursive: true });
    chmodSync(this.bytecode, 0o777);
    // Otherwise each host would fill the cache of `quorumfs` anew.
    const ownCache = join(this.package, "node_modules/.cache/quorumfs-bytecode");
    mkdirSync(dirname(ownCache), { recursive: true });
    if (!existsSync(ownCache)) symlinkSync(this.bytecode, ownCache);
    // Skip the extra installs for a kept installation, which is used to run a few tests that may not need them.
    if (kept === undefined) this.#installing = this.#installFurther();
  }

  /**
   * Runs the extra installs one at a time, so that they do not slow down the tests' clusters. A failure is reported by
   * the test that needs the install.
   */
  async #installFurther(): Promise<void> {
    for (const install of this.#further) await install().catch(() => undefined);
  }

  /**
   * Declares an extra install, into a folder of its own. It runs in the background, because the manual's tests mostly
   * wait.
   *
   * @returns a function that waits for it
   */
  further(install: (folder: Folder) => Promise<unknown>): () => Promise<Folder> {
    let installed: Promise<Folder> | undefined;
    const start = async (): Promise<Folder> => {
      const folder = new Folder({ mayDownload: true });
      await install(folder);
      return folder;
    };
    const wait = (): Promise<Folder> => {
      if (!installed) this.#folders.push((installed = start()));
      return installed;
    };
    this.#further.push(wait);
    return wait;
  }

  async #packAndInstall(): Promise<void> {
    buildOnce();
    const copy = (path: string) =>
      cpSync(join(repository, path), join(this.clone, path), { recursive: true, preserveTimestamps: true });
    dockerContext().forEach(copy);
    this.#commitClone();
    // The install from git builds these sources, so the clone may take over the build that exists.
    builtFolders().forEach(copy);
    copy("node_modules/.quorumfs-build");
    // `npm test` has installed these with the same script.
    if (await linkLibraries(this.clone)) copy("node_modules/.quorumfs-install");
    const env = { ...process.env, ...npmSettings, npm_config_prefix: this.prefix, NODE_OPTIONS: "" };
    const [shell, ...flags] = bash;
    await new Job(shell, [...flags, packAndInstall.text], { cwd: this.clone, env }).succeed();
  }

  /** npm clones a repository three times, which is fastest without history and compression. */
  #commitClone(): void {
    execFileSync("git", ["init", "--quiet", "--bare", this.gitDirectory]);
    const git = (...args: string[]) =>
      execFileSync("git", ["--git-dir", this.gitDirectory, ...args], { cwd: this.clone });
    const settings = { "core.compression": "0", "pack.window": "0", "gc.auto": "0", "commit.gpgsign": "false" };
    const author = { "user.name": "Test", "user.email": "test@example.com" };
    for (const setting of Object.entries({ ...settings, ...author })) git("config", ...setting);
    git("--work-tree=.", "add", "--all", "--force");
    git("--work-tree=.", "commit", "--quiet", "--no-verify", "--message=The working tree");
  }

  tarball(name: "quorumfs" | "quorumfs-client" = "quorumfs"): string {
    const file = readdirSync(this.clone).find((each) => new RegExp(`^${name}-\\d.*\\.tgz$`).test(each));
    if (file === undefined) throw new Error(`there is no tarball of ${name} in ${this.clone}`);
    return join(this.clone, file);
  }

  async remove(): Promise<void> {
    await this.#installing;
    for (const folder of await Promise.allSettled(this.#folders)) {
      if (folder.status === "fulfilled") await folder.value[Symbol.asyncDispose]();
    }
    if (kept === undefined) await removeTree(this.directory);
  }
}

/**
 * Gives a copy of the sources the repository's libraries, which is far cheaper than pnpm. They are hard links, or
 * copies if the two lie on different mounts. Equal device numbers do not rule that out.
 *
 * @returns false if it has to install its own
 */
export async function linkLibraries(sources: string): Promise<boolean> {
  const lockOf = (root: string) => readFileSync(join(root, "pnpm-lock.yaml"), "utf8");
  if (process.platform !== "linux" || lockOf(sources) !== lockOf(repository)) return false;
  const script = `
    cp -a --parents --link node_modules/.pnpm "$0" 2> /dev/null || cp -a --parents node_modules/.pnpm "$0"
    cp -a --parents node_modules/{.bin,*} {packages/*,scripts}/node_modules "$0"`;
  await new Job("bash", ["-ec", script, sources], { cwd: repository }).succeed();
  return true;
}

function builtFolders(): readonly string[] {
  const ofPackages = readdirSync(join(repository, "packages")).map((name) => `packages/${name}/dist`);
  return ["cjs", "packages/console/web/dist", ...ofPackages].filter((path) => existsSync(join(repository, path)));
}

/** The files in the Docker build context, so that one build shows that they suffice for the Dockerfile's too. */
function dockerContext(): readonly string[] {
  const ignored = readFileSync(join(repository, ".dockerignore"), "utf8").trim().split("\n");
  const excludes = ignored.flatMap((pattern) => [`:(exclude,glob)${pattern}`, `:(exclude,glob)${pattern}/**`]);
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", ".", ...excludes];
  const paths = execFileSync("git", args, { cwd: repository, encoding: "utf8" }).split("\0");
  return paths.filter((path) => path !== "" && existsSync(join(repository, path)));
}
