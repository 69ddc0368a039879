/**
 * MinIO's settings that have no effect here. One that asks for protection stops the start, because its owner would
 * believe that the data has it. Messages never show a value, which may be a secret.
 */
import { invalidArgument } from "@quorumfs/core";
import { ignoredFlags, type MinioCommand } from "./command.js";
import { isOff, type Variables } from "./variables.js";

type Advice = readonly (readonly [names: RegExp, advice: string])[];

const protections: Advice = [
  [/^(KMS|SSE)_/, "a key service of a kind that QuorumFS lacks; use MINIO_KMS_SECRET_KEY or --kms-vault"],
  [/^IDENTITY_LDAP_/, "logins by LDAP; connect it through an OpenID provider, with `quorumfs role create --login`"],
  [/^(IDENTITY_(TLS|PLUGIN)_|IAM_JWKS_)/, "logins of a kind that QuorumFS lacks; see `quorumfs role create`"],
  [/^(POLICY_(PLUGIN|OPA)|IAM_OPA)_/, "access decisions by another service; write them with `quorumfs policy set`"],
  [/^AUDIT_/, "an audit log in another service; QuorumFS keeps its own, which `quorumfs audit` turns on and reads"],
  [/^WORM$/, "objects that cannot be changed; use Object Lock, with `quorumfs bucket set --lock`"],
  [/^BROWSER_HSTS_/, "Strict-Transport-Security; let a proxy send that header"],
  [/^NOTIFY_WEBHOOK_CLIENT_/, "a client certificate for a webhook; use MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN"],
  [/^INTERFACE$/, "a single network device; name its address in --address"],
  [/^CERT_PASSWD$/, "an encrypted private key; decrypt the file, and make it readable only by this user"],
  [/^DISTRIBUTED_MODE_ENABLED$/, "several machines; list them in the command, as in `server http://host{1...4}/data`"],
];

const hints: Advice = [
  [/^NOTIFY_WEBHOOK_QUEUE_/, "events wait in the bucket's change feed"],
  [/^NOTIFY_WEBHOOK_/, "a target needs both MINIO_NOTIFY_WEBHOOK_ENABLE=on and MINIO_NOTIFY_WEBHOOK_ENDPOINT"],
  [/^NOTIFY_/, "notifications go only to webhooks"],
  [/^(SITE_)?REGION(_NAME)?$/, "write it like eu-west-1"],
  [/^API_STALE_UPLOADS_EXPIRY$/, "write it like 24h"],
  [/^PROMETHEUS_/, "the console draws its charts without Prometheus"],
  [/^COMPRESS/, "objects are stored as they are"],
  [/^(STORAGE_CLASS|ERASURE)_/, "see `quorumfs bucket set --store`"],
  [/^(LOGGER|LOG)_/, "logs go to standard error and to --log-dir"],
  [/^(HEAL|SCANNER)_/, "see `quorumfs jobs`"],
  [/^BROWSER_SESSION_DURATION$/, "a login to the console lasts 12 hours"],
  [/^BROWSER_REDIRECT_URL$/, "the console cannot be served below a path; give it a host name or a port of its own"],
];

/** What QuorumFS does anyway, what systemd has put on the command line, and what Kubernetes sets for a service `minio`. */
const harmless =
  /^(UPDATE(_MINISIGN_PUBKEY)?|OPTS|(\w+_)?SERVICE_(HOST|PORT\w*)|(\w+_)?PORT(_\d+_(TCP|UDP|SCTP)\w*)?)$/;

/**
 * Call it once all honored variables have been taken.
 *
 * @returns a sentence for each setting that is ignored
 * @throws QuorumError `invalid_argument`, with all settings that ask for protection
 */
export function checkUnsupported(variables: Variables, { flags }: MinioCommand): readonly string[] {
  const adviceFor = (advice: Advice, name: string) => advice.find(([names]) => names.test(name))?.[1];
  const refusals: string[] = [];
  const notices: string[] = [];
  for (const name of variables.untaken) {
    if (harmless.test(name) || variables.isTurnedOff(name)) continue;
    const value = variables.peek(name);
    const protection = isOff(value) ? undefined : adviceFor(protections, name);
    const hint = adviceFor(hints, name);
    if (protection) refusals.push(`MINIO_${name} asks for ${protection}`);
    else notices.push(`MINIO_${name} is ignored${hint ? `: ${hint}` : ""}`);
  }
  if (flags.anonymous === "true") refusals.push("--anonymous asks for logs without names; see --log-level");
  if (flags.interface) refusals.push("--interface asks for a single network device; name its address in --address");
  if (refusals.length > 0) {
    const lines = refusals.map((refusal) => `\n  ${refusal}`).join("");
    throw invalidArgument(`QuorumFS does not give this protection; remove these settings to start without it:${lines}`);
  }
  const ignored = ignoredFlags.filter((name) => flags[name] !== undefined);
  return [...ignored.map((name) => `--${name} is ignored`), ...notices];
}
