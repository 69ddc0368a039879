/** Records which key has obtained each certificate and join token, so that its revocation reaches them too. */
import type { Semaphore } from "@quorumfs/core";
import type { Notice } from "../events/event-log.js";
import type { AccessState, AccessStateOptions, StoredKey } from "./access-state.js";
import { type Made, rowsToLink, rowsToLinkServer, rowsToLinkToken, type Token } from "./makers.js";
import { type CertifiedNode, suspectRows, suspectsAmong } from "./suspect-nodes.js";

interface Keys {
  readonly state: AccessState;
  readonly machinesAccessKey: string | undefined;
  get(name: string): StoredKey;
}

export interface IssuedOptions extends AccessStateOptions {
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  /** The cluster's DataNodes. Default: none. */
  readonly members?: () => readonly CertifiedNode[];
  readonly notice: Notice;
}

export class Issued {
  readonly #keys: Keys;
  readonly #options: IssuedOptions;

  constructor(keys: Keys, options: IssuedOptions) {
    this.#keys = keys;
    this.#options = options;
  }

  /** Call before a certificate for the key is handed out. @throws QuorumError `not_found`; `permission_denied` */
  noteCertificate(name: string, maker: string | undefined): Promise<void> {
    const { changes, clock } = this.#options;
    return changes.run(async () => {
      const rows = rowsToLink(this.#keys.state, { maker, key: this.#keys.get(name).key, wallMs: clock.wallMs() });
      if (rows.size > 0) await this.#keys.state.commit({ rows });
    });
  }

  /**
   * Call before a join token is handed out. The machines' key leaves no link: it cannot be revoked, and servers must get
   * their tokens on a full disk too.
   *
   * @throws QuorumError `permission_denied`
   */
  async noteToken(token: Token, maker: string | undefined): Promise<void> {
    const { changes, clock } = this.#options;
    if (maker === undefined || this.#keys.state.keys.get(maker)?.secrets.has(this.#keys.machinesAccessKey ?? ""))
      return;
    await changes.run(() =>
      this.#keys.state.commit({ rows: rowsToLinkToken(this.#keys.state, { maker, token, wallMs: clock.wallMs() }) }),
    );
  }

  /** Call before a server that has joined with this token gets its certificate. @param server a gateway's key, or `serverMade` */
  noteServer(server: Made, token: Token): Promise<void> {
    const { changes, clock } = this.#options;
    return changes.run(async () => {
      const rows = rowsToLinkServer(this.#keys.state, { token, server, wallMs: clock.wallMs() });
      if (rows.size > 0) await this.#keys.state.commit({ rows });
    });
  }

  /** The DataNodes that have joined through a revoked key, and that no operator has confirmed. */
  suspectNodes(): CertifiedNode[] {
    return suspectsAmong(this.#keys.state, this.#options.members?.() ?? []);
  }

  /** Ignores the nodes that need no confirmation. */
  confirmNodes(ids: readonly number[], by: string): Promise<void> {
    const { changes, notice } = this.#options;
    return changes.run(async () => {
      const nodes = this.suspectNodes().filter(({ id }) => ids.includes(id));
      if (nodes.length === 0) return;
      await this.#keys.state.commit({
        rows: suspectRows(
          nodes.map(({ certificateId }) => certificateId),
          false,
        ),
      });
      for (const { id } of nodes)
        notice("node.confirmed", `node ${id} was confirmed by ${by}`, { fields: { node: id, by } });
    });
  }
}
