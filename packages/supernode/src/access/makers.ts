/**
 * Remembers which key has created another, or has given it a secret or a certificate. A thief of the first may hold
 * the second, so a revocation follows these links (PROTOCOL.md, "Revocations").
 *
 * A link is a row of its own and no field of the key: backups and other sites must not get it, and it has to outlast a
 * key in the middle of a chain, which a thief would otherwise delete.
 */
import { type Principal, QuorumError } from "@quorumfs/core";
import type { AccessKey } from "@quorumfs/proto";
import type { AccessState } from "./access-state.js";

type Rows = Map<string, Uint8Array | undefined>;
type Made = Pick<AccessKey, "name" | "createdAtMs">;
export interface Token {
  readonly expiresAtMs: number;
}

/** A row is named `made/MAKER/KEY`, and holds the time of the latest such deed. */
const prefix = "made/";
/** No key can have this name. */
const tokenName = "(token)";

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
    throw new QuorumError({ code: "permission_denied", message: `access key ${maker} was revoked or disabled` });
  }
  return new Map(maker === key.name ? [] : [[`${prefix}${idOf(own)}/${idOf(key)}`, Buffer.from(String(wallMs))]]);
}

/** A join token is a step on the way from its maker to a gateway's key. Its expiry, in seconds, tells it from others. */
function madeOf({ expiresAtMs }: Token): Made {
  return { name: tokenName, createdAtMs: Math.ceil(expiresAtMs / 1000) };
}

/** Also drops the links to expired tokens that no gateway has used. @throws as {@link rowsToLink} */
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
export function rowsToLinkGateway(
  state: AccessState,
  { token, key, wallMs }: { readonly token: Token; readonly key: Made; readonly wallMs: number },
): Rows {
  const id = idOf(madeOf(token));
  const hasMaker = state.rowNames(prefix).some((row) => targetOf(row) === id);
  return new Map(hasMaker ? [[`${prefix}${id}/${idOf(key)}`, Buffer.from(String(wallMs))]] : []);
}

/** Drops the links to keys that are being deleted, unless further links lead on from them. */
export function rowsToUnlink(state: AccessState, keys: readonly Made[]): Rows {
  const ends = new Set(keys.map(idOf).filter((id) => state.rowNames(`${prefix}${id}/`).length === 0));
  const rows = ends.size === 0 ? [] : state.rowNames(prefix).filter((row) => ends.has(targetOf(row)));
  return new Map(rows.map((row) => [row, undefined]));
}

/**
 * The keys that this one has made, also by way of others. A service account counts as made with its user.
 *
 * @param options.spared the names of keys that are left out, with all that is reached only through them
 */
export function madeBy(
  state: AccessState,
  maker: Made,
  { sinceMs, spared = [] }: { readonly sinceMs: number; readonly spared?: readonly string[] },
): string[] {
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
  return [...reached].slice(1).flatMap((id) => present.get(id) ?? []);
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
