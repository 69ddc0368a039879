/**
 * Remembers which key has created another, or has given it a secret or a certificate. A thief of the first may hold
 * the second, so a revocation follows these links (PROTOCOL.md, "Revocations").
 *
 * A link is a row of its own and no field of the key: backups and other sites must not get it, and it has to outlast a
 * key in the middle of a chain, which a thief would otherwise delete.
 */
import { denied, type Principal, QuorumError } from "@quorumfs/core";
import type { AccessKey } from "@quorumfs/proto";
import type { AccessState } from "./access-state.js";

type Rows = Map<string, Uint8Array | undefined>;
export type Made = Pick<AccessKey, "name" | "createdAtMs">;
export interface Token {
  readonly expiresAtMs: number;
}

/** A row is named `made/MAKER/KEY`, and holds the time of the latest such deed. */
const prefix = "made/";
/** No key can have these names. */
const tokenName = "(join-token)";
/** 0.8.0 has not recorded which DataNodes have joined with a token. */
const untrackedTokenName = "(token)";
const serverPattern = /^\((datanode|supernode) (.*)\) 0$/;

/** A DataNode by the id in its certificate, or a SuperNode by the IP address that it has joined from. */
export function serverMade(kind: "datanode" | "supernode", id: string): Made {
  return { name: `(${kind} ${id})`, createdAtMs: 0 };
}

/** The name of the caller's key. For a session, that is the user or the role which it comes from. */
export function makerOf(principal: Principal | undefined): string | undefined {
  return principal?.kind === "key" ? principal.name : undefined;
}

/** @throws QuorumError `permission_denied` if the maker was shut out while its call waited for the lock */
export function rowsToLink(
  state: AccessState,
  { maker, key, wallMs }: { readonly maker: string | undefined; readonly key: Made; readonly wallMs: number },
): Rows {
  if (maker === undefined) return new Map();
  const own = state.keys.get(maker)?.key;
  if (!own?.enabled || own.pairs.length === 0) {
    throw denied(`access key ${maker} was revoked or disabled`);
  }
  return new Map(maker === key.name ? [] : [[`${prefix}${idOf(own)}/${idOf(key)}`, Buffer.from(String(wallMs))]]);
}

/** A join token is a step on the way from its maker to a server. Its expiry, in seconds, tells it from others. */
function madeOf({ expiresAtMs }: Token, name = tokenName): Made {
  return { name, createdAtMs: Math.ceil(expiresAtMs / 1000) };
}

/** Also drops the links to expired tokens that no server has used. @throws as {@link rowsToLink} */
export function rowsToLinkToken(
  state: AccessState,
  { maker, token, wallMs }: { readonly maker: string; readonly token: Token; readonly wallMs: number },
): Rows {
  const expired = state
    .rowNames(prefix)
    .filter((row) => targetOf(row).startsWith(`${tokenName} `))
    .map((row) => ({ name: tokenName, createdAtMs: Number(row.slice(row.lastIndexOf(" ") + 1)) }))
    .filter(({ createdAtMs: seconds }) => seconds * 1000 < wallMs);
  return new Map([...rowsToUnlink(state, expired), ...rowsToLink(state, { maker, key: madeOf(token), wallMs })]);
}

/** Empty if the token has no recorded maker. */
export function rowsToLinkServer(
  state: AccessState,
  { token, server, wallMs }: { readonly token: Token; readonly server: Made; readonly wallMs: number },
): Rows {
  const targets = new Set(state.rowNames(prefix).map(targetOf));
  const ids = [tokenName, untrackedTokenName].map((name) => idOf(madeOf(token, name))).filter((id) => targets.has(id));
  return new Map(ids.map((id) => [`${prefix}${id}/${idOf(server)}`, Buffer.from(String(wallMs))]));
}

/** A token ends with the key that has made it. @throws QuorumError `permission_denied` */
export function requireTokenMaker(state: AccessState, token: Token, wallMs: number): void {
  const ids = [tokenName, untrackedTokenName].map((name) => idOf(madeOf(token, name)));
  const links = state.rowNames(prefix).filter((row) => ids.includes(targetOf(row)));
  const works = ({ enabled, expiresAtMs = Infinity }: AccessKey) => enabled && wallMs < expiresAtMs;
  const hasMaker = (link: string) => {
    const key = state.keys.get(link.slice(prefix.length, link.indexOf(" ")))?.key;
    return key !== undefined && link.startsWith(`${prefix}${idOf(key)}/`) && works(key);
  };
  if (links.length === 0 || links.some(hasMaker)) return;
  throw denied("the access key that has made this join token was deleted or disabled, or has expired; get a new token");
}

/** Drops the links to keys that are being deleted, unless further links lead on from them. */
export function rowsToUnlink(state: AccessState, keys: readonly Made[]): Rows {
  const ends = new Set(keys.map(idOf).filter((id) => state.rowNames(`${prefix}${id}/`).length === 0));
  const rows = ends.size === 0 ? [] : state.rowNames(prefix).filter((row) => ends.has(targetOf(row)));
  return new Map(rows.map((row) => [row, undefined]));
}

/**
 * The keys that this one has made, and the servers that have joined with its tokens, also by way of other keys. A
 * service account counts as made with its user.
 *
 * @param options.spared the names of keys that are left out, with all that is reached only through them
 */
export function madeBy(
  state: AccessState,
  maker: Made,
  options: {
    readonly sinceMs: number;
    readonly spared?: readonly string[];
    /** The certificates of the cluster's DataNodes. */
    readonly members?: readonly string[];
  },
): Record<"keys" | "dataNodes" | "superNodes", string[]> {
  const { sinceMs, spared = [], members = [] } = options;
  const present = new Map(Array.from(state.keys.values(), ({ key }) => [idOf(key), key.name]));
  const accounts = new Map<string, string[]>();
  for (const { key } of state.keys.values()) {
    const { parent, parentCreatedAtMs: createdAtMs = 0 } = key.identity ?? {};
    const id = parent && idOf({ name: parent, createdAtMs });
    if (id) accounts.getOrInsert(id, []).push(idOf(key));
  }
  // A loop over a set also visits what is added to it meanwhile.
  const reached = new Set([idOf(maker)]);
  for (const id of reached) {
    const linked = state.rowNames(`${prefix}${id}/`).filter((row) => timeOf(state, row) >= sinceMs);
    for (const next of [...linked.map(targetOf), ...(accounts.get(id) ?? [])])
      if (!spared.includes(present.get(next) ?? "")) reached.add(next);
  }
  const ids = [...reached].slice(1);
  const serversIn = (some: readonly string[], kind: string) =>
    some.flatMap((id) => {
      const [, found, server = ""] = serverPattern.exec(id) ?? [];
      return found === kind ? server : [];
    });
  // Any DataNode of unknown origin may have joined with such a token.
  const isUntracked = ids.some((id) => id.startsWith(`${untrackedTokenName} `));
  const tracked = new Set(isUntracked ? serversIn(state.rowNames(prefix).map(targetOf), "datanode") : members);
  return {
    keys: ids.flatMap((id) => present.get(id) ?? []),
    dataNodes: [...serversIn(ids, "datanode"), ...members.filter((member) => !tracked.has(member))],
    superNodes: serversIn(ids, "supernode"),
  };
}

/** The time tells a key from an earlier or later one with its name. */
function idOf({ name, createdAtMs }: Made): string {
  return `${name} ${createdAtMs}`;
}

function targetOf(row: string): string {
  return row.slice(row.lastIndexOf("/") + 1);
}

/** A damaged row counts as a recent one. */
function timeOf(state: AccessState, row: string): number {
  try {
    return Number(Buffer.from(state.row(row)).toString());
  } catch (thrown) {
    if (QuorumError.from(thrown).code === "corrupt") return Infinity;
    throw thrown;
  }
}
