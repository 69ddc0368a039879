import type { Clock } from "@quorumfs/core";
import { MaintenanceServiceService, TrustServiceService } from "@quorumfs/proto";
import { type Login, newCertificateKeys } from "@quorumfs/security";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { OperationOptions } from "../options.js";

export interface JoinToken {
  /** A secret that lets DataNodes and gateways join with `--join TOKEN@HOST:PORT`. */
  readonly token: string;
  readonly expiresAt: WallDate;
}

export interface ValidityOptions extends OperationOptions {
  /** Milliseconds. */
  readonly validMs?: number;
}

/** A caller that does not use TLS. */
export interface PlaintextCallerInfo {
  /** The node that was called: a DataNode's id, or 0 for the SuperNode. */
  readonly calledNode: number;
  /** IP address. */
  readonly address: string;
  /** The caller's DataNode id, or 0 for a client. */
  readonly node: number;
  readonly lastAt: WallDate;
}

/**
 * Issues certificates for the nodes and programs of a cluster with TLS.
 *
 * @throws QuorumError `permission_denied` without the `operate` right; `precondition_failed` if the cluster has no TLS
 */
export interface Security {
  /** Valid for an hour unless `validMs` says otherwise; 7 days at most. */
  createJoinToken(options?: ValidityOptions): Promise<JoinToken>;
  /**
   * Creates a login with a client certificate that has the rights of an access key. It is valid for `validMs` (default:
   * a year), but only while the key has a working secret.
   *
   * @throws QuorumError `not_found`: there is no such key
   */
  createCertificate(keyName: string, options?: ValidityOptions): Promise<Login>;
  /** The callers that recently connected without TLS. Nodes that do not answer are left out. */
  plaintextCallers(options?: OperationOptions): Promise<readonly PlaintextCallerInfo[]>;
}

export function securityOf(options: {
  readonly control: ControlPlane;
  readonly endpoints: readonly string[];
  readonly clusterId: () => string;
  readonly nodes: NodeChannels;
  readonly clock: Clock;
}): Security {
  // On the wire, a `validMs` of 0 means the default.
  const { control, endpoints, clusterId, nodes } = options;
  return {
    async createJoinToken(call = {}) {
      const { validMs = 0 } = call;
      const answer = await control.ask(TrustServiceService.createJoinToken, { validMs }, call);
      return { token: answer.joinToken, expiresAt: wallDate(answer.expiresAtMs) };
    },
    async createCertificate(keyName, call = {}) {
      const { validMs = 0 } = call;
      const { privateKey, publicKey } = newCertificateKeys();
      const request = { name: keyName, publicKey, validMs };
      const { chain, authority } = await control.ask(TrustServiceService.issueClientCertificate, request, call);
      return { endpoints, clusterId: clusterId(), authority, certificate: { chain, privateKey } };
    },
    async plaintextCallers(call = {}) {
      const method = MaintenanceServiceService.listPlaintextCallers;
      const [superNode, dataNodes] = await Promise.all([
        control.ask(method, {}, call),
        askNodes(nodes, call, (channel, callOptions) => channel.unary(method, {}, callOptions)),
      ]);
      const answers = [{ node: 0, answer: superNode }, ...dataNodes];
      return answers.flatMap(({ node: calledNode, answer }) =>
        (answer?.callers ?? []).map(({ address, node, lastAtMs }) => ({
          calledNode,
          address,
          node,
          lastAt: wallDate(lastAtMs),
        })),
      );
    },
  };
}
