/** The known differences of starts, each with the mismatches that it explains. */
import type { Difference } from "../differences.js";
import type { StoreName } from "../stores.js";
import type { Case } from "./cases.js";
import type { Outcomes } from "./facts.js";
import { withMistake } from "./spelling.js";

/** Something that works with only one of the stores. */
interface Mismatch extends Outcomes {
  readonly start: Case;
  readonly fact: string;
  readonly item: string;
  readonly onlyIn: StoreName;
}

interface StartDifference extends Difference {
  readonly explains: (mismatch: Mismatch) => boolean;
}

const isRefused = ({ fact, onlyIn, ours }: Mismatch, reason: RegExp) =>
  fact === "serves" && onlyIn === "minio" && reason.test(ours.output);

/** What MinIO's refusals say if they keep a user from losing data or protection. */
const guardsUser = /FATAL.*(credentials|ellips|parity|KMS|certificate|TLS)/is;

const hasDefaultPair = ({ start, ours }: Mismatch) =>
  (start.rootIn === "nowhere" || start.user === "" || start.password === "") &&
  ours.output.includes("the default user minioadmin works only from loopback");

const hostIn = (address = "") => address.replace(/:\d+$/, "").toLowerCase();

export const startDifferences: readonly StartDifference[] = [
  {
    what: "Without the root user's variables, `minioadmin` works only from loopback, and not under a domain.",
    why: "Anybody on the network could take over a new server.",
    explains: (mismatch) =>
      ["rootUserAtOuterAddress", "domains"].includes(mismatch.fact) &&
      mismatch.onlyIn === "minio" &&
      hasDefaultPair(mismatch),
  },
  {
    what: "The root user's `_FILE` variables also count in `MINIO_CONFIG_ENV_FILE`. MinIO then lets `minioadmin` in.",
    why: "MinIO's way is unsafe.",
    explains: ({ fact, item, onlyIn, start }) =>
      ["rootUser", "rootUserAtOuterAddress"].includes(fact) &&
      ["files", "old files"].includes(start.rootIn) &&
      start.environmentFile !== undefined &&
      (item === "minioadmin:minioadmin") === (onlyIn === "minio"),
  },
  {
    what: "A root user with a space, a comma, `=` or a letter beyond ASCII stops the start. So does a password with a tab or under 8 letters.",
    why: "The header of a signed request cannot escape them. MinIO counts a password's bytes.",
    explains: (mismatch) =>
      (/[^!-~]|[,=]/.test(mismatch.start.user ?? "") && isRefused(mismatch, /MINIO_\w+: access key .* is not valid/)) ||
      (/\t|^[^ -~]+$/.test(mismatch.start.password ?? "") && isRefused(mismatch, /MINIO_\w+: the secret key is not/)),
  },
  {
    what: "The name in `MINIO_KMS_SECRET_KEY` may have only letters, digits and `_.-`.",
    why: "It becomes a [named key](../guides/ENCRYPTION.md#named-keys).",
    explains: (mismatch) =>
      /^[^:]*[^\w.:-]/.test(mismatch.start.namedKey?.MINIO_KMS_SECRET_KEY ?? "") && isRefused(mismatch, /NAME:KEY/),
  },
  {
    what: "The drives' URLs must give each machine one name, the same port and the same paths.",
    why: "A name stands for a machine, which may fail as a whole.",
    explains: (mismatch) =>
      new Set(mismatch.start.drives?.map((drive) => /^http:..([^:$]+)/.exec(drive)?.[1])).size > 1 &&
      isRefused(mismatch, /the machines differ in their drives or ports/),
  },
  {
    what: "If `MINIO_VOLUMES` and the command name different drives, the start stops. MinIO takes the variable.",
    why: "QuorumFS 0.8.0 took the command, and the wrong choice would hide a store.",
    explains: (mismatch) =>
      mismatch.start.drivesIn === "both" &&
      mismatch.start.drives?.some((drive) => drive.includes(" ")) &&
      isRefused(mismatch, /MINIO_VOLUMES and the command name different drives/),
  },
  {
    what: "An `--address` without a port stops the start. MinIO listens on a random port.",
    why: "No client would find it. For any free port, write `:0`.",
    explains: (mismatch) =>
      !/:\d+$/.test(mismatch.start.address ?? ":9000") && isRefused(mismatch, /(--address|MINIO_ADDRESS) must give/),
  },
  {
    what: "`0.0.0.0` means only IPv4, apart from S3 on `::1`. Of a name's addresses, the console takes only one.",
    why: "A firewall may cover only IPv4. `:9000` listens on all addresses.",
    explains: ({ fact, item, onlyIn, start: { address = "", consoleAddress = "" } }) =>
      onlyIn === "minio" &&
      ((fact === "s3At" && item.includes("[fd00") && address.startsWith("0.0.0.0")) ||
        (fact === "consoleAt" && item.includes("[") && /^(0\.0\.0\.0|both\.test|localhost)/i.test(consoleAddress))),
  },
  {
    what: "A console on `[::]` also answers on IPv4.",
    why: "S3 does so in both stores.",
    explains: ({ fact, onlyIn, start }) =>
      fact === "consoleAt" && onlyIn === "ours" && /^\[[0:]+\]/.test(start.consoleAddress ?? ""),
  },
  {
    what: "With `--address 127.0.0.2:9000`, S3 is not also served on 127.0.0.1.",
    why: "Several servers on one machine can then have the same port.",
    explains: ({ fact, onlyIn, start }) =>
      fact === "s3At" && onlyIn === "minio" && start.address?.startsWith("127.0.0.2"),
  },
  {
    what: "A `MINIO_BROWSER_REDIRECT_URL` with a path is ignored, with a warning.",
    why: "The console cannot be served below a path. Give it a host name or a port of its own.",
    explains: ({ fact, start }) =>
      fact === "redirectsTo" && /\w\/\w/.test(start.variables?.MINIO_BROWSER_REDIRECT_URL ?? ""),
  },
  {
    what: "A directory in the drive does not become a bucket if its name has capitals or underscores.",
    why: "Amazon S3 allows no such names.",
    explains: ({ fact, item, onlyIn }) => fact === "buckets" && onlyIn === "minio" && /[A-Z_]/.test(item),
  },
  {
    what: "With `--config-dir`, certificates in its folder `certs` or in the home turn HTTPS on. MinIO 2025-01-20 may ignore them.",
    why: "An operator who has put them there expects HTTPS.",
    explains: ({ fact, start, minio }) =>
      ["givenCertificate", "rootUserAtOuterAddress", "consoleAt"].includes(fact) &&
      (start.certificates === "--config-dir" || start.flags?.includes("--config-dir")) &&
      minio.facts.givenCertificate?.length === 0,
  },
  {
    what: "The flag `--anonymous` stops the start, like the other [protections that QuorumFS lacks](#settings).",
    why: "Its user would believe that the logs have no names.",
    explains: (mismatch) => isRefused(mismatch, /to start without it:\n +--anonymous [^\n]*\n$/),
  },
  {
    what: "In `MINIO_API_CORS_ALLOW_ORIGIN`, the origin `null` and patterns with `?` are ignored, with a warning.",
    why: "Any site can give its page the origin `null`. Write `*` for `?`.",
    explains: ({ fact, item, onlyIn, start }) =>
      fact === "corsOrigins" &&
      onlyIn === "minio" &&
      (item === "null" || start.variables?.MINIO_API_CORS_ALLOW_ORIGIN?.includes("?")),
  },
  {
    what: "A browser at the S3 port is not sent to a console that listens on another single address.",
    why: "MinIO keeps the browser's host, at which the console may not listen. Set `MINIO_BROWSER_REDIRECT_URL`.",
    explains: ({ fact, item, onlyIn, start, minio, ours }) =>
      fact === "redirectsTo" &&
      onlyIn === "minio" &&
      ours.facts.redirectsTo.length === 0 &&
      hostIn(start.consoleAddress) !== hostIn(start.address) &&
      (new Set(ours.facts.consoleAt.map((url) => new URL(url).host)).size === 1 ||
        !minio.facts.consoleAt.includes(new URL(item).origin)),
  },
  {
    what: "`localhost` means loopback even if /etc/hosts lacks it. MinIO then listens on all addresses.",
    why: "MinIO's way is unsafe.",
    isHarmless: true,
    explains: ({ fact, onlyIn, start }) =>
      onlyIn === "minio" &&
      start.machine === "without localhost" &&
      hostIn({ s3At: start.address, consoleAt: start.consoleAddress }[fact]) === "localhost",
  },
  {
    what: "A port without certificates also speaks HTTPS, and one with certificates speaks HTTP to its own machine.",
    why: "The cluster has certificates of its own, and local health checks need none.",
    isHarmless: true,
    explains: ({ fact, item, onlyIn, minio }) =>
      ["s3At", "consoleAt"].includes(fact) &&
      onlyIn === "ours" &&
      minio.facts[fact].includes(item.replace(/^https?/, (scheme) => (scheme === "http" ? "https" : "http"))),
  },
  {
    what: "Every switch takes `ON`, `true`, `1` and the like for `on`.",
    why: "For some switches, MinIO silently takes them for `off`.",
    isHarmless: true,
    explains: ({ fact, onlyIn, start: { variables, namedKey } }) => {
      const { MINIO_BROWSER_REDIRECT, MINIO_API_ROOT_ACCESS } = variables ?? {};
      const value = {
        redirectsTo: MINIO_BROWSER_REDIRECT,
        rootUser: MINIO_API_ROOT_ACCESS,
        rootUserAtOuterAddress: MINIO_API_ROOT_ACCESS,
        encryption: namedKey?.MINIO_KMS_AUTO_ENCRYPTION,
      }[fact];
      return onlyIn === "ours" && /^(ON|On|true|TRUE|1|t|enabled)$/.test(value ?? "");
    },
  },
  {
    what: "In the region `us-east-1`, a bucket's location is empty.",
    why: "Amazon S3 does as we do.",
    isHarmless: true,
    explains: ({ fact, item, ours }) => fact === "region" && item === "us-east-1" && ours.facts.region.length === 0,
  },
  {
    what: "`MINIO_REGION_NAME` sets the region, as in older releases of MinIO.",
    why: "Requests may be signed for any region.",
    isHarmless: true,
    explains: ({ fact, item, onlyIn, start, minio }) =>
      fact === "region" &&
      onlyIn === "ours" &&
      item === start.variables?.MINIO_REGION_NAME &&
      minio.facts.region.length === 0,
  },
  {
    what: "The server starts with some addresses, drives and variables that MinIO refuses.",
    why: "Their meaning is clear, or the log names what fails. Wrong root users, ranges, parity and keys are refused too.",
    isHarmless: true,
    explains: ({ fact, onlyIn, minio }) => fact === "serves" && onlyIn === "ours" && !guardsUser.test(minio.output),
  },
  {
    what: "`BUCKET.localhost` always names a bucket.",
    why: "SDKs send it unless they are told to use paths.",
    isHarmless: true,
    explains: ({ fact, item, onlyIn }) => fact === "domains" && onlyIn === "ours" && item === "localhost",
  },
  {
    what: "A listed domain or origin also counts with capitals, a port, a final slash, or a space before it.",
    why: "In MinIO, it silently matches nothing.",
    isHarmless: true,
    explains: ({ fact, item, onlyIn, start: { variables } }) => {
      const list = { domains: variables?.MINIO_DOMAIN, corsOrigins: variables?.MINIO_API_CORS_ALLOW_ORIGIN }[fact];
      return (
        onlyIn === "ours" &&
        list
          ?.toLowerCase()
          .split(/, ?/)
          .some((entry) => entry.startsWith(item))
      );
    },
  },
];

/** @returns a line for each mismatch that no known difference explains, and for a refusal that blames nothing */
export function unexplained(given: Case, outcomes: Outcomes): readonly string[] {
  const start = withMistake(given);
  const { minio, ours } = outcomes;
  const facts = Object.keys(minio.facts).filter((fact) => fact in ours.facts);
  const mismatches = facts.flatMap((fact) =>
    [...minio.facts[fact], ...ours.facts[fact]].flatMap((item) => {
      const [onlyIn, ...others] = (["minio", "ours"] as const).filter((name) =>
        outcomes[name].facts[fact].includes(item),
      );
      return others.length === 0 ? { ...outcomes, start, fact, item, onlyIn } : [];
    }),
  );
  const lines = mismatches
    .filter((mismatch) => !startDifferences.some(({ explains }) => explains(mismatch)))
    .map(({ fact, item, onlyIn }) => `${fact}: ${item} only in ${onlyIn}`);
  // A case can have further faults beside its mistake, and any of them may be named.
  const blame = new RegExp(`^quorumfs-server: [^]*(MINIO_|QUORUMFS_|--[a-z]|${given.mistake?.blame ?? "drive"})`, "m");
  const isBlamed = ours.facts.serves.length > 0 || blame.test(ours.output);
  return isBlamed ? lines : [...lines, "our refusal names no flag or variable"];
}
