/**
 * Provides Prometheus 2 and 3. A version that is not installed is unpacked from Debian's package, since installing the
 * package would start a service.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { clone } from "@quorumfs/test-support";

export interface PrometheusPrograms {
  readonly major: number;
  readonly prometheus: string;
  readonly promtool: string;
}

/** Where the unpacked packages are kept from run to run, by suite. */
const cache = join(clone, "node_modules/.cache/prometheus-suites");
const suites = ["installed", "sid"] as const;
// Allows for downloading the package lists and then 40 MB.
const commandTimeoutMs = 150_000;

/**
 * Returns one set of programs per available major version, and warns if one of the two is missing.
 *
 * @throws Error with installation advice if neither is available
 */
export function prometheusVersions(): readonly PrometheusPrograms[] {
  const found = new Map<number, PrometheusPrograms>();
  const lookIn = (directory: string): void => {
    const programs = inDirectory(directory);
    if (programs) found.set(programs.major, programs);
  };
  for (const directory of (process.env["PATH"] ?? "").split(delimiter)) if (directory !== "") lookIn(directory);
  for (const suite of suites) {
    if (found.has(2) && found.has(3)) break;
    if (!existsSync(join(cache, suite))) download(suite);
    lookIn(join(cache, suite, "usr/bin"));
  }
  if (found.size === 0) {
    throw new Error(
      "this test runs a real Prometheus, which is not here and could not be downloaded by apt-get: " +
        "install Prometheus, so that `prometheus` and `promtool` are found",
    );
  }
  for (const major of [2, 3])
    if (!found.has(major)) process.stderr.write(`SKIPPING Prometheus ${major}: put it and its promtool on the PATH\n`);
  return [...found.values()];
}

function inDirectory(directory: string): PrometheusPrograms | undefined {
  const programs = { prometheus: join(directory, "prometheus"), promtool: join(directory, "promtool") };
  if (!existsSync(programs.prometheus) || !existsSync(programs.promtool)) return undefined;
  const { stdout, stderr } = spawnSync(programs.prometheus, ["--version"], { encoding: "utf8" });
  const major = /^prometheus, version (\d+)\./m.exec(stdout + stderr)?.[1];
  return major === undefined ? undefined : { ...programs, major: Number(major) };
}

function download(suite: (typeof suites)[number]): void {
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
      };
      const options = Object.entries(paths).flatMap(([name, path]) => ["-o", `Dir::${name}=${join(draft, path)}`]);
      if (apt(...options, "-o", "Acquire::Languages=none", "update"))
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
