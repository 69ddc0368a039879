/**
 * The access keys of S3 gateways. Each gateway has one, whose secret is never revealed; its certificate is valid as
 * long as the key is.
 *
 * A gateway that has lost its data directory joins as a new one, and cannot prove which key was its own. Whenever a
 * gateway joins, the key of its predecessor at the same host and address is therefore disabled. That key is
 * deleted only when yet another gateway joins there, so that an operator can undo a wrong guess. If the
 * predecessor returns with a token, it joins anew. Keys whose certificates have expired are deleted.
 */
import { type CallContext, type CancelSignal, denied } from "@quorumfs/core";
import type { GatewayRecord } from "@quorumfs/proto";
import { gatewayKeyName } from "@quorumfs/security";
import type { AccessKeys } from "./access-keys.js";

export class GatewayKeys {
  readonly #keys: AccessKeys;
  /** The gateway's key name for each open WatchAccessKeys stream. */
  readonly #streams = new Map<CancelSignal, string>();
  /** The connection of each open WatchAccessKeys stream. */
  readonly #peers = new Map<AbortController, string>();

  constructor(keys: AccessKeys) {
    this.#keys = keys;
  }

  /** Marks the gateway with this certificate as running until the signal is aborted. */
  markConnected(certificateId: string, signal: CancelSignal): void {
    if (signal.aborted) return;
    this.#streams.set(signal, gatewayKeyName(certificateId));
    signal.addEventListener("abort", () => this.#streams.delete(signal), { once: true });
  }

  /** A signal that {@link refuse} aborts while this watch is open. */
  refusalOf({ peer, signal }: CallContext): CancelSignal {
    const refusal = new AbortController();
    if (!signal.aborted) this.#peers.set(refusal, peer);
    signal.addEventListener("abort", () => this.#peers.delete(refusal), { once: true });
    return refusal.signal;
  }

  /** Goes by the connection, since an upgraded gateway may have the same host, or the same certificate. */
  refuse(peer: string): void {
    for (const [refusal, itsPeer] of this.#peers) if (itsPeer === peer) refusal.abort();
  }

  /** Creates a new gateway's key. Idempotent. */
  async add(
    certificateId: string,
    gateway: GatewayRecord,
    { by, wallMs }: { readonly by: string; readonly wallMs: number },
  ): Promise<void> {
    const name = gatewayKeyName(certificateId);
    const keys = this.#keys.list();
    if (this.#keys.has(name)) return;
    await this.#keys.create({ name, rules: ["all:*"], accessKey: "", secretKey: "", gateway }, by);
    const namesInUse = new Set([name, ...this.#streams.values()]);
    for (const { name: otherName, enabled, gateway: oldGateway } of keys) {
      if (!oldGateway || namesInUse.has(otherName)) continue;
      // `place` is the gateway's machine, port and IP address; empty if it did not report them.
      const isReplaced = oldGateway.place !== "" && oldGateway.place === gateway.place;
      if (!isReplaced && wallMs < oldGateway.certificateExpiresAtMs) continue;
      const reason = isReplaced ? `${name} has replaced its gateway` : "its gateway's certificate has expired";
      const retiredBy = `the SuperNode, because ${reason}`;
      const retiring =
        enabled && wallMs < oldGateway.certificateExpiresAtMs
          ? this.#keys.setEnabled({ name: otherName, enabled: false }, retiredBy)
          : this.#keys.delete(otherName, retiredBy);
      await retiring.catch((thrown: unknown) => {
        // A gateway that joins at the same time may have deleted it.
        if (this.#keys.has(otherName)) throw thrown;
      });
    }
  }

  /**
   * Lets a gateway that is locked out join anew only if another one has taken its place. An operator's lock-out must
   * last. And after this store has lost its keys, the gateway has their only copy, which new keys would overwrite.
   *
   * @throws QuorumError `permission_denied`
   */
  requireDisplaced(certificateId: string, place: string): void {
    const keys = this.#keys.list();
    const own = keys.find(({ name }) => name === gatewayKeyName(certificateId));
    const places = [place, own?.gateway?.place];
    const hasSuccessor = keys.some(
      (key) => key !== own && key.enabled && key.gateway?.place && places.includes(key.gateway.place),
    );
    if (hasSuccessor && !own?.revokedAtMs) return;
    throw denied("no other gateway has taken its place, so it is not let in again automatically");
  }

  /**
   * A renewal from another place may come from a copy of the gateway. The key then has no place until its next renewal,
   * or a gateway that replaces the copy would disable the key of the original.
   */
  recordRenewal(certificateId: string, gateway: GatewayRecord): Promise<void> {
    const name = gatewayKeyName(certificateId);
    const knownPlace = this.#keys.get(name).key.gateway?.place ?? "";
    const isElsewhere = knownPlace !== "" && knownPlace !== gateway.place;
    return this.#keys.setGateway(name, isElsewhere ? { ...gateway, place: "" } : gateway);
  }
}
