/** The caller and its address, in the words of the audit log. */
import { auditNameOf, type CallContext, parseAuditName, type Principal } from "@quorumfs/core";
import { vouchedAddressOf } from "@quorumfs/security";

export interface CallerSources {
  /** The user of a service account. It is recorded, because the account may be gone when somebody reads the log. */
  readonly userOf: (key: string) => string | undefined;
  readonly authority: () => string | undefined;
}

/** What a request says about the client of a gateway or the console. */
export interface NamedClient {
  /** Its access key; empty if it has none. */
  readonly actsFor?: string | undefined;
  readonly clientAddress?: string | undefined;
}

/** One for each session, since thousands of entries repeat it. It does no work until an entry needs it. */
export class AuditedCaller {
  readonly #call: Pick<CallContext, "peer" | "identity">;
  readonly #principal: Principal | undefined;
  #text: string | undefined;

  constructor(call: Pick<CallContext, "principal" | "peer" | "identity">) {
    this.#call = call;
    this.#principal = call.principal;
  }

  /** Name of the caller's access key; empty if it has none. */
  get key(): string {
    return this.#principal?.kind === "key" ? this.#principal.name : "";
  }

  /**
   * The caller's JSON fields, each followed by a comma, for insertion into an entry.
   *
   * @param named believed only from gateways, or when authentication is off
   */
  text(sources: CallerSources, { actsFor, clientAddress }: NamedClient = {}): string {
    const kind = this.#principal?.kind;
    const isBelieved = kind === "gateway" || kind === "trusted";
    if (!isBelieved || (actsFor ?? clientAddress) === undefined) return (this.#text ??= this.#ownText(sources));
    const by = actsFor === undefined ? "console" : "gateway";
    return textOf({ ...keyFields(actsFor ?? "", sources), by, from: clientAddress ?? this.#call.peer });
  }

  #ownText(sources: CallerSources): string {
    const principal = this.#principal;
    const browser = vouchedAddressOf(this.#call, sources.authority());
    return textOf({
      ...keyFields(principal?.kind === "key" ? auditNameOf(principal) : "", sources),
      by: browser === undefined ? componentOf(principal) : "console",
      from: browser ?? this.#call.peer,
    });
  }
}

/** @param auditName see `auditNameOf`; empty for a caller without a key */
export function keyFields(auditName: string, { userOf }: Pick<CallerSources, "userOf">): object {
  if (auditName === "") return {};
  const fields = parseAuditName(auditName);
  return { ...fields, user: userOf(fields.key) };
}

function textOf(fields: object): string {
  return `${JSON.stringify(fields).slice(1, -1)},`;
}

function componentOf(principal: Principal | undefined): string | undefined {
  switch (principal?.kind) {
    case "datanode":
      return `DataNode ${principal.node ?? 0}`;
    case "supernode":
    case "gateway":
    case "anonymous":
      return principal.kind;
    case "key":
    case "trusted":
    case undefined:
      return undefined;
  }
}
