/** Keeps a secret that is printed from other users of the machine. With the usual umask, `> file` is readable by all. */
import { constants, fchmodSync, fstatSync } from "node:fs";
import { QuorumError } from "@quorumfs/core";

const secretName = /^join$|(secret|secret(access)?key|privatekey|password|token)$/i;
const signedUrl = /^https?:.*[?&](X-Amz-)?Signature=/;
/** Users choose the names in these. */
const foreignNames = new Set(["attributes", "tags"]);

/**
 * Whether a command's result has a secret, judged by the names of its fields. So the code that prints results protects
 * every secret, and no command has to remember to.
 */
export function holdsSecret(result: object): boolean {
  return Object.entries(result).some(([name, value]: [string, unknown]) => {
    if (typeof value === "string") return value !== "" && (secretName.test(name) || signedUrl.test(value));
    return typeof value === "object" && value !== null && !foreignNames.has(name) && holdsSecret(value);
  });
}

/**
 * If standard output is a file that all users can read, leaves it to its owner.
 *
 * @throws QuorumError `permission_denied` if that fails. The secret must then not be printed
 */
export function protectOutput(): void {
  const stats = fstatSync(process.stdout.fd);
  if (!stats.isFile() || (stats.mode & constants.S_IROTH) === 0) return;
  try {
    fchmodSync(process.stdout.fd, 0o600);
  } catch (cause) {
    const message =
      "the secret is not printed, because all users can read the output file and this user cannot change that; " +
      "run `umask 077`, and print to a new file (`quorumfs key rotate` gives a key another secret)";
    throw new QuorumError({ code: "permission_denied", message, cause });
  }
}
