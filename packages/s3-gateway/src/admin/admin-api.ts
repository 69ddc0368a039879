/** MinIO's admin API, as far as set-up scripts use it. The request handler loads this with the first such call. */
import type { Answer } from "../http/answer.js";
import { S3Error } from "../s3-error.js";
import { AdminCall, type AdminCallOptions } from "./admin-call.js";
import { clusterOperations } from "./cluster.js";
import { policyOperations } from "./policies.js";
import { userOperations } from "./users.js";

/** By `METHOD NAME`. */
const operations = new Map(Object.entries({ ...userOperations, ...policyOperations, ...clusterOperations }));

/** What to do instead of the other calls, by their names. The first match counts. */
const alternatives: readonly (readonly [RegExp, string])[] = [
  [/^kms/, "`quorumfs doctor` shows whether the DataNodes encrypt; named keys come from --kms-key-file or --kms-vault"],
  [/^idp/, "set up single sign-on with `quorumfs role create`"],
  [/^revoke-tokens|^temporary-account/, "end sessions with `quorumfs session revoke`"],
  [/config/, "settings are flags of quorumfs-server; for a webhook target, run `quorumfs notify serve`"],
  [
    /^service|^update/,
    "restart or upgrade quorumfs-server, one machine at a time, each after `quorumfs node may-stop --wait`",
  ],
  [/heal(?!th)/, "the cluster repairs itself; use `quorumfs scrub start` and `quorumfs jobs`"],
  [/^pools/, "use `quorumfs node remove` and `quorumfs layout show`"],
  [/^rebalance/, "use `quorumfs layout apply`"],
  [/replicat|remote-target/, "use `quorumfs site replicate`; for an S3 store, `quorumfs replicate`"],
  [/^tier/, "there are no tiers; `quorumfs bucket set` gives storage classes their own redundancy"],
  [/job/, "use `quorumfs replicate`, `quorumfs lifecycle run` or `quorumfs jobs`"],
  [/^(ex|im)port-/, "use `quorumfs export` and `quorumfs apply`, or `quorumfs backup`"],
  [/^trace/, "use `quorumfs top` or `quorumfs audit show`"],
  [/^log/, "use `quorumfs events`"],
  [/^top|^metrics|^force-unlock/, "use `quorumfs top`"],
  [/^speedtest/, "measure with quorumfs-workload; `quorumfs doctor` checks the disks and the network"],
  [/^inspect/, "use `quorumfs explain`"],
  [/^profil|^obdinfo|^healthinfo/, "use `quorumfs doctor`"],
  [/usage|^accountinfo/, "use `quorumfs du`"],
];

/** @throws S3Error */
export function answerAdmin(options: AdminCallOptions): Promise<Answer> {
  const { method, path } = options.head;
  const [, api, version, rest = ""] = /^\/minio\/(\w+)\/(v\d+)\/(.*)$/s.exec(path) ?? [];
  // Newer clients then repeat the call with version 3.
  if (api === "admin" && version !== "v3") {
    throw new S3Error("XMinioAdminVersionMismatch", "Only version 3 of the admin API is supported.");
  }
  const name = api === "kms" ? `kms/${rest}` : rest;
  const operation = operations.get(`${method} ${name}`);
  if (operation) return operation(new AdminCall(options));
  const advice = alternatives.find(([pattern]) => pattern.test(name))?.[1];
  const instead = advice ?? "see `quorumfs status` and `quorumfs --help`";
  throw new S3Error("NotImplemented", `QuorumFS does not serve this call (${name.slice(0, 80)}): ${instead}.`);
}
