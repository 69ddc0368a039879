/** Logins that give a session of a role: through a provider's page, or with a token from a file. */
import { resolve } from "node:path";
import { type Login, type SignOn, signOn } from "@quorumfs/client";
import { denied, invalidArgument, notFound, pause, QuorumError } from "@quorumfs/core";
import { fetchAuthorities, fingerprintOf, firstAnswer } from "@quorumfs/security";
import { loginAt } from "./adapters/logins.js";
import { readText } from "./adapters/read-text.js";
import type { Context } from "./context.js";
import { printable } from "./output/wording.js";

/** What RFC 8628 adds to the pause each time that the provider asks for it. */
const slowDownMs = 5_000;

type RoleFlags = Readonly<Record<"role" | "tokenFile" | "fingerprint", string | undefined>>;

export async function logInWithRole(endpoints: readonly string[], flags: RoleFlags, context: Context): Promise<Login> {
  const { role, tokenFile, fingerprint } = flags;
  const open = async () => signOn({ endpoints, authority: await trustedAuthority(endpoints, fingerprint, context) });
  if (tokenFile === undefined) {
    const cluster = await open();
    return logInAtProvider(cluster, role ?? (await onlyRole(cluster)), context);
  }
  if (role === undefined) throw invalidArgument("--token-file needs the --role to log in with");
  const token = (await readText(tokenFile, context.terminal)).trim();
  const login = await (await open()).exchange(role, token);
  if (tokenFile === "-" || !login.session) return login;
  return { ...login, session: { ...login.session, tokenFile: resolve(tokenFile) } };
}

/** Without a key the server cannot prove itself, and an impostor would get the token or the session. */
async function trustedAuthority(
  endpoints: readonly string[],
  fingerprint: string | undefined,
  { terminal }: Context,
): Promise<string> {
  // Also takes the form that openssl prints.
  const given = fingerprint?.replaceAll(":", "").toLowerCase();
  if (given !== undefined && !/^[\da-f]{64}$/.test(given))
    throw invalidArgument("--fingerprint must be a SHA-256 in hexadecimal, as `quorumfs role list` shows it");
  const where = endpoints.join(", ");
  const [authority] = await firstAnswer(endpoints, fetchAuthorities);
  if (authority === undefined) throw denied(`${where} presents no certificate authority`);
  const actual = fingerprintOf(authority).toString("hex");
  const earlier = await loginAt(endpoints);
  const expected = given ?? (earlier && fingerprintOf(earlier.authority).toString("hex"));
  if (actual === expected) return authority;
  const advice = "an operator gets the right --fingerprint from `quorumfs role list`";
  if (expected !== undefined) {
    const source = given === undefined ? "your earlier login" : "--fingerprint";
    throw denied(`the authority of ${where} does not match ${source}, so it may be an impostor; ${advice}`);
  }
  if (await terminal.confirm(`The authority of ${where} has the fingerprint ${actual}. Is that your cluster's?`))
    return authority;
  throw denied(`${where} cannot prove which cluster it is; ${advice}`);
}

async function onlyRole(cluster: SignOn): Promise<string> {
  const roles = await cluster.roles();
  if (roles.length > 1) throw invalidArgument(`choose a role with --role: ${roles.join(", ")}`);
  if (roles[0] !== undefined) return roles[0];
  throw notFound("this cluster has no single sign-on; an operator sets it up with `quorumfs role create --login`");
}

/** Ends with the ticket, which the SuperNode refuses after ten minutes. */
async function logInAtProvider(cluster: SignOn, role: string, { clock, stopping, terminal }: Context): Promise<Login> {
  const begun = await cluster.begin(role);
  // Not a note, which JSON output would drop.
  terminal.writeError(printable(`Open ${begun.url} in a browser, and enter or confirm the code ${begun.userCode}`));
  for (let { intervalMs } = begun; ;) {
    await pause(clock, intervalMs, stopping);
    if (stopping.aborted) throw new QuorumError({ code: "cancelled", message: "the login was cancelled" });
    const answer = await cluster.finish(begun);
    if (typeof answer !== "string") return answer;
    if (answer === "slow down") intervalMs += slowDownMs;
  }
}
