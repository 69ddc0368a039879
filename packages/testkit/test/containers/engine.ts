/**
 * A container engine of the tests' own, with the image `quorumfs` that `npm run release` builds from this clone.
 *
 *     describeWithEngine("what", (engine) => {
 *       test("...", async () => {
 *         await engine.run("docker run --detach --name store -p 9000:9000 quorumfs server /data");
 *         await engine.healthy("store");
 *         await engine.run("curl -f http://127.0.0.1:9000/minio/health/live");
 *         await engine.clear();
 *       });
 *     });
 *
 * Scripts run in `engine.home`, in a network of their own: fixed names and ports are safe, and nothing can be pulled.
 * `docker compose` works too. The build takes a minute or two, so add CI's cases to install/image.test.ts. While
 * you work on them, name a directory in QUORUMFS_TEST_ENGINE: the image is kept there, until you delete its `release`.
 *
 * The base image is a stand-in: a minimal Debian with conda-forge's Node.js 26. To use the real one, name the file
 * that `docker save node:26-bookworm-slim` writes in QUORUMFS_TEST_BASE_IMAGE.
 */
import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll } from "@jest/globals";
import { buildOnce, clone, debianRoot, isInstalled, lowestNode, pathOf } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";
import { bash, Job, removeTree, timeoutMs } from "../install/shell.js";

export const baseImage = "node:26-bookworm-slim";
export const { version } = JSON.parse(readFileSync(`${clone}package.json`, "utf8")) as { version: string };

const sandbox = fileURLToPath(new URL("sandbox.sh", import.meta.url));
const baseScript = fileURLToPath(new URL("base-image.sh", import.meta.url));
const kept = process.env["QUORUMFS_TEST_ENGINE"];
const realBase = process.env["QUORUMFS_TEST_BASE_IMAGE"];
const env = { ...process.env, NODE_OPTIONS: "" };

export class Engine {
  readonly directory = kept ?? join(tmpdir(), `quorumfs-engine-${randomUUID()}`);
  /** The scripts' working directory. */
  readonly home = join(this.directory, "home");
  #sandbox: Job | undefined;
  #pid = "";

  /** @param build a script that makes the image `quorumfs` in another way; it runs in the clone, and may download */
  async start(build?: string): Promise<void> {
    buildOnce();
    rmSync(this.home, { recursive: true, force: true });
    mkdirSync(this.home, { recursive: true });
    const release = join(this.directory, "release");
    if (build !== undefined || !existsSync(join(release, "SHA256SUMS"))) {
      const node = realBase ? "" : join(realpathSync(pathOf(lowestNode) ?? ""), "../..");
      // The certificates for downloads slow down every start of Node.js in the image, and npm's files its build.
      const mayDownload = build !== undefined || kept !== undefined;
      const makeBase = realBase
        ? `docker load --input '${realBase}'`
        : `bash '${baseScript}' '${debianRoot}' '${node}' ${baseImage} ${mayDownload ? "npm" : ""}`;
      // No later build would use the layers that podman otherwise stores after each step.
      const makeRelease = `
        rm -rf '${release}'
        BUILDAH_LAYERS=false node scripts/release.mjs --only image '${release}'
        docker tag quorumfs:${version} quorumfs`;
      const script = `docker image inspect ${baseImage} &> /dev/null || ${makeBase}\n${build ?? makeRelease}`;
      await new Job("bash", [sandbox, this.directory, "online", ...bash, script], { env, cwd: clone }).succeed();
    }
    this.#sandbox = new Job("bash", [sandbox, this.directory, "offline", "sh", "-c", "echo ready; cat"], { env });
    await this.#sandbox.said(/^ready$/m);
    this.#pid = firstChildOf(firstChildOf(String(this.#sandbox.pid)));
    if (kept !== undefined) await this.clear();
  }

  /** Starts a script, which stops at its first failing command. */
  spawn(script: string): Job {
    const enter = ["--target", this.#pid, "--mount", "--uts", "--net", "--pid", "--cgroup"];
    return new Job("nsenter", [...enter, ...bash, `. '${this.directory}/environment'; cd '${this.home}'\n${script}`], {
      env,
    });
  }

  /** @returns the standard output @throws if the script fails */
  run(script: string, input = ""): Promise<string> {
    return this.spawn(script).succeed(input);
  }

  /** Waits until a container's health check passes. @throws with its log if it ends first, or takes eight minutes */
  async healthy(container: string): Promise<void> {
    await this.run(`
      while sleep 3; do
        # Podman leaves it to systemd to run health checks.
        ! command -v podman || podman healthcheck run ${container} || true
        state=$(docker inspect --format '{{.State.Status}} {{.State.Health.Status}}' ${container})
        [ "$state" != "running healthy" ] || break
        [[ $state = running* && $SECONDS -lt 480 ]] || { docker logs ${container}; echo "$state" >&2; exit 1; }
      done`);
  }

  /** Removes all containers and volumes. */
  async clear(): Promise<void> {
    await this.run(`
      if command -v podman; then
        podman rm --all --force --time 0
        podman volume rm --all --force
      else
        docker ps --all --quiet | xargs -r docker rm --force
        docker volume ls --quiet | xargs -r docker volume rm --force
      fi`);
  }

  async close(): Promise<void> {
    await this.#sandbox?.finish();
    if (kept === undefined) await removeTree(this.directory);
  }
}

function firstChildOf(pid: string): string {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ")[0] ?? "";
}

/**
 * Declares tests that share an engine, or skips them with the reason.
 *
 * @param options.programs what else they need
 * @param options.build see {@link Engine.start}
 */
export function describeWithEngine(
  title: string,
  declare: (engine: Engine) => void,
  { programs = [], build }: { programs?: readonly string[]; build?: string } = {},
): void {
  const engine = new Engine();
  const need = unmetNeed(programs);
  describeIf(need === undefined, need ?? "")(title, () => {
    beforeAll(() => engine.start(build), 2 * timeoutMs);
    afterAll(() => engine.close(), timeoutMs);
    declare(engine);
  });
}

/** Tries whether a container runs here, with a published port and a memory limit. @returns what it lacks */
function unmetNeed(programs: readonly string[]): string | undefined {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "Linux and root";
  const engine = isInstalled("podman") ? ["netavark", "aardvark-dns", "docker-compose"] : ["dockerd", "docker"];
  const lacking = [...engine, "ip", "curl", ...(realBase ? [] : [lowestNode]), ...programs].filter(
    (one) => !isInstalled(one),
  );
  if (lacking.length > 0) return lacking.join(", ").replace("dockerd", "podman or dockerd");
  if (!realBase && !existsSync(debianRoot)) return "a base image, which `npm run test:long` makes with mmdebstrap";
  const directory = join(tmpdir(), `quorumfs-engine-${randomUUID()}`);
  const script = `
    tar -ch /bin/true $(ldd /bin/true | grep -o '/[^ ]*') | docker import - probe
    docker run --rm --memory 64m --publish 9000:9000 probe /bin/true`;
  const { status, stderr } = spawnSync("bash", [sandbox, directory, "offline", ...bash, script], {
    env,
    encoding: "utf8",
    timeout: timeoutMs,
  });
  rmSync(directory, { recursive: true, force: true });
  return status === 0 ? undefined : `a machine that can run containers: ${stderr.trim().split("\n").at(-1)}`;
}
