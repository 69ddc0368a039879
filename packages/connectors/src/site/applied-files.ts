/**
 * A copied grant keeps the names of the files that declare it, or `quorumfs apply` could not end it after a switch. The
 * source's claims join this site's records with a mark, and only marked ones ever leave them again. So the source has
 * no say about what a file has declared here.
 */
import { isDeepStrictEqual } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import { anonymousName, endedKeysRecord, parseAccessRule, Semaphore, type SiteLink } from "@quorumfs/core";
import { type Grant, readRecords, storeRecord } from "../applied-files.js";
import type { Destination } from "../stored-json.js";
import { isCopied, type Ledger, LedgerFile } from "./user-ledger.js";

interface AppliedFileCopyOptions {
  readonly here: QuorumFs;
  readonly there: () => Promise<QuorumFs>;
  readonly link: SiteLink;
  readonly call: Destination["call"];
}

/** The chart gives the values of every cluster the same names, although they are different files. */
const chartNames = ["Helm's values", "Helm's monitoring"];

export class AppliedFileCopy {
  readonly #options: AppliedFileCopyOptions;
  readonly #turns = new Semaphore({ unitsMax: 1 });
  /** The round that has not begun yet. All buckets that ask meanwhile share it. */
  #next: Promise<void> | undefined;

  constructor(options: AppliedFileCopyOptions) {
    this.#options = options;
  }

  /** Call it after the settings and users have been copied. */
  copy(): Promise<void> {
    return (this.#next ??= this.#turns.run(async () =>
      this.#copy(await this.#options.there().finally(() => (this.#next = undefined))),
    ));
  }

  async #copy(there: QuorumFs): Promise<void> {
    const { here, link, call } = this.#options;
    const [destination, fromSite] = [{ cluster: here, call }, link.peer.clusterId];
    const [theirs, ours] = [await readRecords({ cluster: there, call }), await readRecords(destination)];
    if (theirs.size + ours.size === 0) return;
    const buckets = link.buckets().flatMap(({ name, site }) => (site.role === "copy" && site.withSettings ? name : []));
    const sharing = link.buckets().filter(({ site }) => site.withUsers);
    const getsUsers = sharing.length > 0 && sharing.every(({ site }) => site.role === "copy");
    const ledger: Ledger = getsUsers ? await new LedgerFile(destination, fromSite).read() : new Map();
    const follows = ({ kind, name }: Grant) => (kind === "bucket" ? buckets.includes(name) : getsUsers);
    const hasArrived = ({ kind, name }: Grant) =>
      kind === "bucket" ? buckets.includes(name) : isCopied(ledger.get(`${kind === "role" ? "key" : kind} ${name}`));
    const marked = (grant: Grant): Grant => {
      const given = givenBy(grant);
      // Of this key, only the rules for the replicated buckets have come.
      const part = grant.kind === "key" &&
        grant.name === anonymousName && {
          allow: given.allow?.filter((rule) => buckets.includes(parseAccessRule(rule).bucket)),
        };
      return { ...grant, text: JSON.stringify({ ...given, ...part, fromSite }) };
    };
    for (const name of new Set([...theirs.keys(), ...ours.keys()]).difference(new Set(chartNames))) {
      const { grants: before = [], ids = [] } = ours.get(name) ?? {};
      const offered = theirs.get(name)?.grants ?? [];
      // Neither site learns if somebody at the other disables a key again, so `apply` must not enable a copied one.
      const grants =
        name === endedKeysRecord
          ? before.filter((grant) => !hasArrived(grant))
          : [
              ...before.filter((grant) => !follows(grant) || givenBy(grant).fromSite !== fromSite),
              ...new Map(offered.filter(hasArrived).map(marked).map(withOwnKey)).values(),
            ];
      if (!isDeepStrictEqual(grants, before)) await storeRecord(destination, { name, grants, ids });
    }
  }
}

function givenBy({ text }: Grant) {
  return JSON.parse(text) as { readonly allow?: readonly string[]; readonly fromSite?: string };
}

/** After a switch back, the source offers its own claims and those that it got from here, which are often the same. */
function withOwnKey(grant: Grant): [string, Grant] {
  return [JSON.stringify(grant), grant];
}
