import { invalidArgument, parseFileName } from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";

/** An S3 gateway. */
export interface GatewayInfo {
  /** `host:port`. A gateway that listens on all addresses gives its machine's name. */
  readonly address: string;
  /** The endpoint for S3 clients. Gateways behind a load balancer have the same one. */
  readonly url: string;
  readonly version: string;
  /** `down`: it has not reported for 10 seconds. */
  readonly state: "up" | "down";
  /** If it has not reported to the present leader: when that took over. */
  readonly lastSeenAt: WallDate;
}

export interface GatewayReport extends Pick<GatewayInfo, "address" | "url" | "version"> {
  /** The names of the access keys that were used since the last report. */
  readonly usedKeys: readonly string[];
  /** Removes the gateway from the list. */
  readonly stopping: boolean;
}

/** The S3 gateways of the cluster. */
export interface Gateways {
  /**
   * Sorted by address. A gateway is left out once it has been stopped, or has been down for an hour, unless all
   * DataNodes of its machine are down too. After a SuperNode has started or taken over, the list takes up to 10 seconds
   * to fill. Gateways of earlier releases are not listed.
   */
  list(options?: OperationOptions): Promise<readonly GatewayInfo[]>;
  /** Called by each gateway every 3 seconds. It is not retried. */
  report(report: GatewayReport, options?: OperationOptions): Promise<void>;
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

export function gatewaysOf(control: ControlPlane): Gateways {
  return {
    async list(options = {}) {
      const { gateways } = await control.ask(AccessServiceService.listGateways, {}, toCallOptions(options));
      return gateways.map(({ up, lastSeenAtMs, ...gateway }) => ({
        ...gateway,
        state: up ? "up" : "down",
        lastSeenAt: wallDate(lastSeenAtMs),
      }));
    },
    async report(report, options = {}) {
      const request = { ...report, usedKeys: [...report.usedKeys] };
      await control.channel.unary(AccessServiceService.reportGateway, request, toCallOptions(options));
    },
  };
}

export async function createLink(control: ControlPlane, name: string, options: ShareOptions): Promise<ShareLink> {
  const { validMs = validMsDefault, upload = false, versionId = "", gatewayUrl = "" } = options;
  if (!Number.isSafeInteger(validMs) || validMs < 0) {
    throw invalidArgument(`validMs must be a whole number of milliseconds, got ${validMs}`);
  }
  const request = { ...parseFileName(name), validMs, upload, versionId, gatewayUrl };
  const { url, expiresAtMs, key } = await control.ask(AccessServiceService.createLink, request, toCallOptions(options));
  return { url, method: upload ? "PUT" : "GET", expiresAt: wallDate(expiresAtMs), key };
}
