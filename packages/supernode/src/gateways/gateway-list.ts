/** The S3 gateways that have reported to this leader. Nothing is stored: running gateways report every few seconds. */
import { type CancelSignal, type Clock, invalidArgument, pause, QuorumError } from "@quorumfs/core";
import type { Gateway, ReportGatewayRequest } from "@quorumfs/proto";
import { parseGatewayUrl } from "@quorumfs/service/http";

/** A gateway counts as down after three missed reports. */
const downAfterMs = 10_000;
/** A gateway that was killed cannot deregister. It stays listed as down for long enough that an operator can notice. */
const forgetAfterMs = 60 * 60 * 1000;
/** How long after its start a leader waits for the first report. */
const firstReportMs = 4_000;
const gatewaysMax = 1000;
const textCharsMax = 300;

interface Report extends Omit<Gateway, "up"> {
  readonly receivedAtMs: number;
}

export class GatewayList {
  readonly #clock: Clock;
  readonly #startedMs: number;
  /** The latest report of each gateway, by address, oldest first. */
  readonly #reports = new Map<string, Report>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.nowMs();
  }

  /** @throws QuorumError `invalid_argument` */
  addReport({ address, url, version, stopping }: ReportGatewayRequest): void {
    if ([address, url, version].some((text) => text.length > textCharsMax || !/^[!-~]+$/.test(text))) {
      throw invalidArgument(`a gateway's address, URL and version must each have 1 to ${textCharsMax} characters`);
    }
    const report = { address, url: parseGatewayUrl(url), version };
    this.#reports.delete(address);
    if (stopping) return;
    this.#reports.set(address, { ...report, lastSeenAtMs: this.#clock.wallMs(), receivedAtMs: this.#clock.nowMs() });
    const [oldest = ""] = this.#reports.keys();
    if (this.#reports.size > gatewaysMax) this.#reports.delete(oldest);
  }

  /** The gateways, sorted by address. */
  list(): Gateway[] {
    const nowMs = this.#clock.nowMs();
    return [...this.#reports.values()]
      .filter(({ receivedAtMs }) => nowMs - receivedAtMs < forgetAfterMs)
      .map(({ receivedAtMs, ...gateway }) => ({ ...gateway, up: nowMs - receivedAtMs < downAfterMs }))
      .sort((a, b) => (a.address < b.address ? -1 : 1));
  }

  /**
   * The URL of a running gateway; if possible, one that other machines can reach.
   *
   * @throws QuorumError `precondition_failed` if none is running
   */
  async runningUrl(signal: CancelSignal): Promise<string> {
    for (;;) {
      const urls = this.list().flatMap(({ up, url }) => (up ? [url] : []));
      const url = urls.find((one) => !/\/\/(127\.|localhost\b|\[::1\])/.test(one)) ?? urls[0];
      if (url !== undefined) return url;
      if (signal.aborted || this.#clock.nowMs() - this.#startedMs >= firstReportMs) {
        const message = "no S3 gateway is running, and links need one; start `quorumfs-s3`, or give a gateway's URL";
        throw new QuorumError({ code: "precondition_failed", message });
      }
      await pause(this.#clock, 100);
    }
  }
}
