/** What a site has got from another, by title. Only what a ledger names is ever changed or deleted. */
import { siteLedgerName } from "@quorumfs/core";
import { type Destination, StoredJson } from "../stored-json.js";

export type LedgerEntry =
  /** The hashes of what was copied last, and of the buckets' roles at that time. */
  | { readonly state: "copied"; readonly hash: string; readonly roles: string }
  /** Copied by 0.4.0, which confined nobody, and also brought those who are operators through a policy or a group. */
  | { readonly state: "unconfined"; readonly hash: string }
  | { readonly state: "deleted" }
  /** It has become an operator at the source, and may come again. */
  | { readonly state: "withdrawn" };

export type Ledger = ReadonlyMap<string, LedgerEntry>;

export class LedgerFile {
  readonly #file: StoredJson<Record<string, string | null>>;

  /** @param clusterId that of the site from which the users came */
  constructor(destination: Destination, clusterId: string) {
    this.#file = new StoredJson(destination, siteLedgerName(clusterId));
  }

  async read(): Promise<Ledger> {
    return new Map(Object.entries((await this.#file.read()) ?? {}).map(([title, text]) => [title, decode(text)]));
  }

  write(ledger: Ledger): Promise<void> {
    return this.#file.write(Object.fromEntries([...ledger].map(([title, entry]) => [title, encode(entry)])));
  }
}

function decode(text: string | null): LedgerEntry {
  if (text === null) return { state: "withdrawn" };
  const [hash, roles] = text.split(":");
  if (!hash) return { state: "deleted" };
  return roles === undefined ? { state: "unconfined", hash } : { state: "copied", hash, roles };
}

function encode(entry: LedgerEntry): string | null {
  switch (entry.state) {
    case "copied":
      return `${entry.hash}:${entry.roles}`;
    case "unconfined":
      return entry.hash;
    case "deleted":
      return "";
    case "withdrawn":
      return null;
  }
}

export function isCopied(entry: LedgerEntry | undefined): boolean {
  return entry?.state === "copied" || entry?.state === "unconfined";
}
