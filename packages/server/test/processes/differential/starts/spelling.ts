/** Writes a case out as a command, variables and files. Pure. */
import { root, type Start } from "../stores.js";
import type { Case, Way } from "./cases.js";

export interface Spelled extends Start {
  /** By their paths within the store's directory. */
  readonly files: Readonly<Record<string, string>>;
  /** Undefined if the address has none, for which MinIO takes any. */
  readonly port: number | undefined;
  /** Set if the case names it. */
  readonly consolePort: number | undefined;
  /** `USER:PASSWORD` of everybody whom a store might take for its root user. */
  readonly pairs: readonly string[];
}

export const other = { address: ":9200", user: "other-user", password: "other-password" };

const certificateFlags = {
  "at home": [],
  "--certs-dir": ["--certs-dir", "keys/certs"],
  "-S": ["-S", "$PWD/keys/certs/"],
  "--config-dir": ["--config-dir", "keys"],
  linked: ["--certs-dir=linked"],
  empty: ["--certs-dir", "filled/uploads"],
  missing: ["--certs-dir", "none"],
};

/** The case with its mistake in place. */
export function withMistake({ mistake, ...rest }: Case): Case {
  return {
    ...rest,
    ...(mistake && { rootIn: undefined }),
    ...mistake,
    variables: { ...rest.variables, ...mistake?.variables },
  };
}

export function spelled(given: Case, directory: string): Spelled {
  const start = withMistake(given);
  const portIn = (address = "") => Number(/:(\d+)$/.exec(address)?.[1]) || undefined;
  const port = portIn(start.address ?? ":9000");
  const filled = (text: string) => text.replaceAll("$PWD", directory).replaceAll("$PORT", String(port ?? 9000));
  const s3 = addressOf("address", start.address, start.addressIn);
  const page = addressOf("console-address", start.consoleAddress, start.consoleAddressIn);
  const { user = root.accessKey, password = root.secretKey, drives = ["data"], drivesIn = "", padding = "%" } = start;
  const rootUser = rootUserOf(start.rootIn, { user, password, padding });
  const volumes = { MINIO_VOLUMES: "MINIO_VOLUMES", MINIO_ARGS: "MINIO_ARGS", both: "MINIO_VOLUMES" }[drivesIn];
  const hasSeveralDrives = drives.length > 1 || drives.some((drive) => drive.includes("..."));
  const variables = Object.entries<string>({
    ...s3.variables,
    ...page.variables,
    ...rootUser.variables,
    ...(volumes && { [volumes]: drives.join(" ") }),
    ...start.namedKey,
    ...start.webhook,
    ...(start.parity && hasSeveralDrives && { MINIO_STORAGE_CLASS_STANDARD: start.parity }),
    ...start.variables,
  }).map(([name, value]) => [name, filled(value)]);
  const ofMinio = variables.filter(([name]) => name.startsWith("MINIO_"));
  const { environmentFile: line } = start;
  // MinIO has read its addresses before it opens the file.
  const inFile = line ? ofMinio.filter(([name]) => !/ENV_FILE$|ADDRESS$/.test(name)) : [];
  const lines = inFile.map((parts) => line?.replace(/%(.*)%/, (_, between) => parts.join(between)));
  const inEnvironment = variables
    .filter((variable) => !inFile.includes(variable))
    .map(([name, value]) => [name, /^MINIO_(?!.*ADDRESS)/.test(name) ? padding.replace("%", () => value) : value]);
  const [first = [], later = []] = start.flagsFirst ? [start.flags, []] : [[], start.flags];
  const flags = [...s3.args, ...page.args, ...later, ...(certificateFlags[start.certificates] ?? [])];
  const named = drivesIn.startsWith("MINIO_") ? [] : drives;
  const args =
    drivesIn === "before the flags"
      ? [...first, "server", ...named, ...flags]
      : [...first, "server", ...flags, ...(drivesIn === "after --" ? ["--"] : []), ...named];
  return {
    args: args.map(filled),
    variables: {
      MINIO_ROOT_USER: undefined,
      MINIO_ROOT_PASSWORD: undefined,
      MINIO_BROWSER: undefined,
      // Without a home, our server works in the temporary directory. /tmp would outlast the machine.
      TMPDIR: "/dev/shm",
      ...(line && { MINIO_CONFIG_ENV_FILE: "minio.env" }),
      ...Object.fromEntries(inEnvironment),
    },
    files: { ...rootUser.files, ...(line && { "minio.env": `${lines.join("\n")}\n` }) },
    port,
    consolePort: portIn(start.consoleAddress),
    pairs: [
      ...new Set([
        `${user}:${password}`,
        `${user}:${password.replaceAll("'", "")}`,
        `${other.user}:${other.password}`,
        "minioadmin:minioadmin",
      ]),
    ],
  };
}

function addressOf(flag: string, address: string | undefined, way: Way = "flag") {
  if (address === undefined) return { args: [], variables: {} };
  const name = `MINIO_${flag.toUpperCase().replace("-", "_")}`;
  const args = {
    flag: [`--${flag}`, address],
    "flag=": [`--${flag}=${address}`],
    "one dash": [`-${flag}`, address],
    variable: [],
    "flag over variable": [`--${flag}`, address],
    "flag twice": [`--${flag}`, other.address, `--${flag}`, address],
  }[way];
  const value = { variable: address, "flag over variable": other.address }[way];
  return { args, variables: value ? { [name]: value } : {} };
}

function rootUserOf(place: Case["rootIn"], { user, password, padding }: Record<string, string>) {
  const newNames = (suffix: string, [first, second]: readonly string[]) => ({
    [`MINIO_ROOT_USER${suffix}`]: first,
    [`MINIO_ROOT_PASSWORD${suffix}`]: second,
  });
  const oldNames = (suffix: string, [first, second]: readonly string[]) => ({
    [`MINIO_ACCESS_KEY${suffix}`]: first,
    [`MINIO_SECRET_KEY${suffix}`]: second,
  });
  const [pair, otherPair, paths] = [
    [user, password],
    [other.user, other.password],
    ["$PWD/user", "password"],
  ];
  const variables = {
    "new names": newNames("", pair),
    "old names": oldNames("", pair),
    files: newNames("_FILE", paths),
    "old files": oldNames("_FILE", paths),
    // MinIO's image sets the first two, whether or not the files exist.
    secrets: { ...newNames("_FILE", ["access_key", "secret_key"]), ...newNames("", pair) },
    "beside old names": { ...oldNames("", otherPair), ...newNames("", pair) },
    "files beside": { ...newNames("", otherPair), ...newNames("_FILE", paths) },
    nowhere: {},
  }[place ?? "new names"];
  return {
    variables,
    files: { user: padding.replace("%", () => user), password: padding.replace("%", () => password) },
  };
}
