/** Which `QUORUMFS_` variables `quorumfs-local` passes on to its processes. */
import { environmentName } from "@quorumfs/service/settings";

/** These settings of the processes would contradict how the cluster is put together. */
const refused = [
  ...["advertise", "join", "supernode", "spare", "initial-nodes", "node-id", "machine", "zone", "disks", "processes"],
  ...["tls", "tls-cert", "tls-key", "tls-name", "authority-dir", "copy-dir", "secret-file", "encrypt-with", "old-key"],
  ...[
    "tls-cert-dir",
    "reseed-from",
    "reseed-lost",
    "generation",
    "console-host",
    "metrics-host",
    "metrics-port",
    "log-dir",
    "log-format",
  ],
].map(environmentName);
/** These are meant for `quorumfs-local` itself, or for clients. Flags override its other settings. */
const withheld = ["config", "endpoint", "insecure", "login"].map(environmentName);

export function memberEnvironment(environment: Readonly<Record<string, string | undefined>>): {
  readonly passed: Readonly<Record<string, string>>;
  /** The names of the variables that the user should be warned of. */
  readonly ignored: readonly string[];
} {
  const passed: Record<string, string> = {};
  const ignored: string[] = [];
  for (const [name, value] of Object.entries(environment)) {
    if (!value || !name.startsWith(environmentName("")) || withheld.includes(name)) continue;
    if (refused.includes(name)) ignored.push(name);
    else passed[name] = value;
  }
  return { passed, ignored };
}
