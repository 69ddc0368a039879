/**
 * Provides Prometheus 2 or 3. A version that is not installed is unpacked from Debian's package, since installing the
 * package would start a service.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { clone } from "@quorumfs/test-support";

interface PrometheusPrograms {
  readonly prometheus: string;
  readonly promtool: string;
}

/** Where the unpacked packages are kept from run to run, by suite. */
const cache = join(clone, "node_modules/.cache/prometheus-suites");
/** The suite that has each major version. */
const suites = { 2: "installed", 3: "sid" } as const;
// Allows for downloading the package lists and then 40 MB.
const commandTimeoutMs = 150_000;

/** @returns undefined if that version is neither on the PATH nor can be downloaded */
export function prometheusPrograms(major: keyof typeof suites): PrometheusPrograms | undefined {
  const onPath = (process.env["PATH"] ?? "")
    .split(delimiter)
    .map(programsIn)
    .find((one) => majorOf(one) === major);
  if (onPath) return onPath;
  const suite = suites[major];
  if (!existsSync(join(cache, suite))) download(suite);
  const unpacked = programsIn(join(cache, suite, "usr/bin"));
  return majorOf(unpacked) === major ? unpacked : undefined;
}

function programsIn(directory: string): PrometheusPrograms {
  return { prometheus: join(directory, "prometheus"), promtool: join(directory, "promtool") };
}

function majorOf({ prometheus, promtool }: PrometheusPrograms): number | undefined {
  if (!existsSync(prometheus) || !existsSync(promtool)) return undefined;
  const { stdout, stderr } = spawnSync(prometheus, ["--version"], { encoding: "utf8" });
  return Number(/^prometheus, version (\d+)\./m.exec(stdout + stderr)?.[1]);
}

function download(suite: "installed" | "sid"): void {
  const draft = `${cache}.${process.pid}`;
  mkdirSync(join(draft, "lists/partial"), { recursive: true });
  const run = (command: string, ...args: string[]) =>
    spawnSync(command, args, { cwd: draft, encoding: "utf8", timeout: commandTimeoutMs });
  const apt = (...args: string[]): boolean => run("apt-get", ...args).status === 0;
  try {
    if (suite === "installed" && !apt("download", "prometheus") && apt("update")) apt("download", "prometheus");
    if (suite === "sid") {
      // Only Debian unstable has Prometheus 3. Fetch it from this machine's mirror, with separate package lists.
      const mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").stdout ?? "";
      const keys = "signed-by=/usr/share/keyrings/debian-archive-keyring.gpg";
      writeFileSync(join(draft, "sources.list"), `deb [${keys}] ${mirrors.split("\n")[0]} sid main\n`);
      const paths = {
        "Etc::sourcelist": "sources.list",
        "Etc::sourceparts": "none",
        "State::lists": "lists",
        Cache: "",
        // Images for containers turn this off, and each call would then parse the lists again.
        "Cache::pkgcache": "pkgcache.bin",
      };
      const options = Object.entries(paths).flatMap(([name, path]) => ["-o", `Dir::${name}=${join(draft, path)}`]);
      if (apt(...options, "-o", "Acquire::Languages=none", "-o", "Acquire::GzipIndexes=false", "update"))
        apt(...options, "download", "prometheus", "promtool");
    }
    const archives = readdirSync(draft).filter((name) => name.endsWith(".deb"));
    if (archives.length === 0 || archives.some((name) => run("dpkg-deb", "-x", name, "unpacked").status !== 0)) return;
    mkdirSync(cache, { recursive: true });
    renameSync(join(draft, "unpacked"), join(cache, suite));
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}
