import {
  type AdminObstacle,
  adminObstacles,
  type AdminTask,
  invalidArgument,
  type KeyVersion,
  type Origin,
  parseFileName,
  requireWholeNumber,
} from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import type { ClusterWatch } from "../cluster/cluster-watch.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { type AccessKeyInfo, toAccessKeyInfo } from "../model/access-key.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import { type GroupInfo, type NamedPolicy, toGroupInfo } from "./access.js";

/** An S3 gateway. */
export interface GatewayInfo {
  /** `host:port`. A gateway that listens on all addresses gives its machine's name. */
  readonly address: string;
  /** The endpoint for S3 clients. Gateways behind a load balancer have the same one. */
  readonly url: string;
  readonly version: string;
  /** `down`: it has not reported for 10 seconds. */
  readonly state: "up" | "down";
  /** Why a gateway that is up cannot serve reads, or writes; absent if it can. */
  readonly fault?: string | undefined;
  /** Why Vault refuses a gateway that is up. Only requests that need a named key fail. */
  readonly keyServiceFault?: string | undefined;
  /**
   * The settings that its clients notice, by the name of their flag, such as `allow-http`. Lists have commas, and an
   * empty value means off. Absent for a gateway that is down.
   */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** Whether it listens on all addresses of its machine. Present together with `settings`. */
  readonly listensEverywhere?: boolean | undefined;
  /** If it has not reported to the present leader: when that took over. */
  readonly lastSeenAt: WallDate;
}

export interface GatewayReport extends Pick<
  GatewayInfo,
  "address" | "url" | "version" | "fault" | "keyServiceFault" | "settings" | "listensEverywhere"
> {
  /** The names of the access keys that were used since the last report. */
  readonly usedKeys: readonly string[];
  /** Removes the gateway from the list. */
  readonly stopping: boolean;
  readonly heldKeys?: HeldKeys | undefined;
  /** All its threads go by the buckets' settings of this view; see {@link Gateways.nextView}. */
  readonly viewRevision?: number | undefined;
  /** Tells apart the processes of a gateway of 0.9.0, which may have several. */
  readonly processId?: number | undefined;
}

/** How a gateway's named keys compare with those that the cluster's objects need. */
export interface HeldKeys {
  /** The SuperNode's round after which the gateway has looked. */
  readonly round: number;
  /** `file`, `vault` or `none`. */
  readonly source: string;
  /** Those that the cluster has recorded, and those in the gateway's file. */
  readonly versions: readonly (KeyVersion & { readonly isHeld: boolean; readonly isNeeded: boolean })[];
}

export interface GatewayKeys {
  readonly address: string;
  readonly isUp: boolean;
  /** It may be running, but has not reported since the last `refresh`. */
  readonly isAwaited: boolean;
  /** From its last report to the present leader. */
  readonly keys?: HeldKeys | undefined;
}

/** A call of MinIO's admin API. What is absent stays as it is. */
export interface AdminRequest {
  readonly task: AdminTask;
  readonly name?: string | undefined;
  readonly names?: readonly string[] | undefined;
  readonly secretKey?: string | undefined;
  readonly enabled?: boolean | undefined;
  /** JSON text. For a service account, an empty text removes its limit. */
  readonly policy?: string | undefined;
  /** The access key of the user that a new service account belongs to. Default: the caller. */
  readonly parent?: string | undefined;
  readonly label?: string | undefined;
  readonly description?: string | undefined;
  /** 0 means never. */
  readonly expiresAtMs?: number | undefined;
  /** 0 means none. */
  readonly quotaBytes?: number | undefined;
}

export interface AdminCaller extends Omit<Origin, "authType"> {
  readonly accessKey: string;
  readonly sessionToken?: string | undefined;
}

export interface AdminResult {
  /** Set if the task was not done. */
  readonly obstacle: AdminObstacle | undefined;
  readonly keys: readonly AccessKeyInfo[];
  readonly groups: readonly GroupInfo[];
  readonly policies: readonly NamedPolicy[];
  /** The policies that were attached or detached. */
  readonly changed: readonly string[];
  readonly quotaBytes: number;
  /** The revision of the keys that has the change. */
  readonly revision: number;
}

/** The S3 gateways of the cluster. */
export interface Gateways {
  /**
   * Sorted by address. A gateway is left out once it has been stopped, or has been down for an hour, unless all
   * DataNodes of its machine are down too. After a SuperNode has started or taken over, the list takes up to 10 seconds
   * to fill.
   */
  list(options?: OperationOptions): Promise<readonly GatewayInfo[]>;
  /**
   * The named keys of each gateway, sorted by address. Needs the right `observe`.
   *
   * @param options.refresh asks the gateways to look again, which they do within about 4 seconds
   */
  keys(options?: OperationOptions & { readonly refresh?: boolean }): Promise<readonly GatewayKeys[]>;
  /** Called by each gateway every 3 seconds. It is not retried. @param options.onKeysRound see {@link HeldKeys.round} */
  report(
    report: GatewayReport,
    options?: OperationOptions & { readonly onKeysRound?: (round: number) => void },
  ): Promise<void>;
  /** For gateways: resolves with the revision of this client's view once that is not `known`, or when aborted. */
  nextView(known: number, signal: AbortSignal): Promise<number>;
  /**
   * For gateways: does a task with the rights of the caller, whose signature the gateway has checked. Resolves once
   * the gateways that are connected enforce it, or after waiting 10 seconds for one.
   *
   * @param caller undefined stands for this client's own access key, which needs no gateway
   * @throws QuorumError `permission_denied`, `invalid_argument`, `unavailable`, `unknown_outcome`; `precondition_failed`
   *   also if a right was taken away, and a server that is up has not confirmed that
   */
  administer(caller: AdminCaller | undefined, request: AdminRequest, options?: OperationOptions): Promise<AdminResult>;
}

export interface ShareOptions extends OperationOptions {
  /** How long the link works, in milliseconds: 1 second to 7 days. Default: 24 hours. */
  readonly validMs?: number;
  /** The link creates or overwrites the file with an HTTP PUT, as often as it is used. */
  readonly upload?: boolean;
  /** Default: whichever version is current when the link is used. */
  readonly versionId?: string | undefined;
  /** Like `https://s3.example.com`. Default: the URL of a running gateway. */
  readonly gatewayUrl?: string | undefined;
  /**
   * If the default gateway serves only its own machine, use plain HTTP, for which nobody has to trust the cluster's
   * certificate. The link keeps HTTPS if a policy asks for that.
   */
  readonly prefersHttp?: boolean | undefined;
}

export interface ShareLink {
  /** Anyone with this URL can use it, without credentials. */
  readonly url: string;
  readonly method: "GET" | "PUT";
  /** Earlier than asked for if the key expires first. */
  readonly expiresAt: WallDate;
  /** The name of the access key that signed the link. Disabling or revoking that key invalidates it. */
  readonly key: string;
}

const validMsDefault = 24 * 60 * 60 * 1000;

export function gatewaysOf(control: ControlPlane, views: Pick<ClusterWatch, "nextRevision">): Gateways {
  return {
    nextView: (known, signal) => views.nextRevision(known, signal),
    async list(options = {}) {
      const { gateways } = await control.ask(AccessServiceService.listGateways, {}, options);
      return gateways.map(({ up, lastSeenAtMs, fault, keyServiceFault, settings, ...gateway }) => ({
        ...gateway,
        ...(settings && {
          settings: Object.fromEntries(settings.flags),
          listensEverywhere: settings.listensEverywhere,
        }),
        ...(fault !== undefined && { fault }),
        ...(keyServiceFault !== undefined && { keyServiceFault }),
        state: up ? "up" : "down",
        lastSeenAt: wallDate(lastSeenAtMs),
      }));
    },
    async keys({ refresh = false, ...options } = {}) {
      return (await control.ask(AccessServiceService.listGatewayKeys, { refresh }, options)).gateways;
    },
    async report(report, options = {}) {
      const heldKeys = report.heldKeys && { ...report.heldKeys, versions: [...report.heldKeys.versions] };
      const settings = report.settings && {
        flags: new Map(Object.entries(report.settings)),
        listensEverywhere: report.listensEverywhere === true,
      };
      const request = { ...report, usedKeys: [...report.usedKeys], heldKeys, settings };
      const answer = await control.channel.unary(AccessServiceService.reportGateway, request, toCallOptions(options));
      if (answer.keysRound !== undefined) options.onKeysRound?.(answer.keysRound);
    },
    async administer(caller, { name = "", names = [], ...fields }, options = {}) {
      const claimedAddresses = [...(caller?.claimedAddresses ?? [])];
      const request = { ...fields, caller: caller && { ...caller, claimedAddresses }, name, names: [...names] };
      const call = { ...options, title: fields.task };
      const { obstacle, keys, documents, ...rest } = await control.command(
        AccessServiceService.administer,
        request,
        call,
      );
      const known = adminObstacles.find((one) => one === obstacle);
      if (obstacle !== "" && !known) throw invalidArgument(`the SuperNode has refused the call: ${obstacle}`);
      return {
        ...rest,
        obstacle: known,
        keys: keys.map(toAccessKeyInfo),
        groups: documents.filter(({ kind }) => kind === "group").map(toGroupInfo),
        policies: documents.flatMap((one) => (one.kind === "policy" ? { name: one.name, policy: one.text } : [])),
      };
    },
  };
}

export async function createLink(control: ControlPlane, name: string, options: ShareOptions): Promise<ShareLink> {
  const { validMs = validMsDefault, upload = false, versionId = "", gatewayUrl = "", prefersHttp } = options;
  requireWholeNumber("validMs", validMs, { min: 0 });
  const request = { ...parseFileName(name), validMs, upload, versionId, gatewayUrl, prefersHttp };
  const { url, expiresAtMs, key } = await control.ask(AccessServiceService.createLink, request, options);
  return { url, method: upload ? "PUT" : "GET", expiresAt: wallDate(expiresAtMs), key };
}
