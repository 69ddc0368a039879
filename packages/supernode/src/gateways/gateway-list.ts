/**
 * The cluster's S3 gateways. Running ones report every few seconds. Which gateways exist is stored too, because a
 * gateway often fails together with the leader, and the next leader would never hear of it.
 */
import {
  type CancelSignal,
  type Clock,
  type Disk,
  invalidArgument,
  isLoopback,
  listensOn,
  type Log,
  pause,
  refused,
} from "@quorumfs/core";
import { type Gateway, type GatewayKeys, ReportGatewayRequest } from "@quorumfs/proto";
import { parseGatewayUrl } from "@quorumfs/service/http";
import { SealedTable } from "@quorumfs/storage";

const tableName = "gateways";
/** A gateway counts as down after three missed reports. */
const downAfterMs = 10_000;
/** A gateway that was killed cannot deregister. It stays listed as down for long enough that an operator can notice. */
const forgetAfterMs = 60 * 60 * 1000;
/** How long after its start a leader waits for the first report. */
const firstReportMs = 4_000;
const gatewaysMax = 1000;
const textCharsMax = 300;
const faultCharsMax = 1000;
/** Longer settings are left out, so that the list of all gateways fits into a message. */
const settingsCharsMax = 2000;

type Identity = Omit<ReportGatewayRequest, "usedKeys">;

interface Report extends Identity {
  readonly lastSeenAtMs: number;
  readonly receivedAtMs: number;
  /** It comes from the store, and has the time of this leader's start. */
  readonly isInherited: boolean;
  /** The sender, as `gatewayCallerOf` identifies it. */
  readonly caller?: string | undefined;
  /** The revision of the view that each of its processes has confirmed, by process id. Absent if it is inherited. */
  readonly views?: ReadonlyMap<number, { readonly revision: number; readonly receivedAtMs: number }> | undefined;
}

export interface GatewayListOptions {
  readonly disk: Disk;
  /** The hosts whose DataNodes are all down. Their gateways stay listed, even if they have stopped in good order. */
  readonly deadHosts: () => readonly string[];
  readonly clock: Clock;
  readonly log: Log;
}

export class GatewayList {
  readonly #options: GatewayListOptions;
  /** The {@link Identity} of each gateway, by address. */
  readonly #table: SealedTable;
  readonly #startedMs: number;
  /** The latest report of each gateway, by address, oldest first. */
  readonly #reports = new Map<string, Report>();
  /** The addresses whose rows are out of date. */
  readonly #unstored = new Set<string>();
  #isStoring = false;
  #keysRound: number;

  constructor(options: GatewayListOptions) {
    this.#options = options;
    this.#startedMs = options.clock.nowMs();
    // So that it differs from the rounds of former leaders.
    this.#keysRound = Math.floor(options.clock.wallMs());
    this.#table = new SealedTable(options.disk.table(tableName));
    for (const { value } of this.#table.intact((_reason, key) => this.#unstored.add(key.toString())))
      this.#note(ReportGatewayRequest.decode(value), { isInherited: true });
  }

  /** @throws QuorumError `invalid_argument` */
  addReport(sent: ReportGatewayRequest, caller?: string): void {
    const { address, url: urlText, version, stopping, fault, keyServiceFault, heldKeys, settings } = sent;
    if ([address, urlText, version].some((text) => text.length > textCharsMax || !/^[!-~]+$/.test(text))) {
      throw invalidArgument(`a gateway's address, URL and version must each have 1 to ${textCharsMax} characters`);
    }
    const url = parseGatewayUrl(urlText);
    const known = this.#reports.get(address);
    if (known?.url !== url || known.version !== version || known.stopping !== stopping) this.#unstored.add(address);
    const faults = { fault: fault?.slice(0, faultCharsMax), keyServiceFault: keyServiceFault?.slice(0, faultCharsMax) };
    const kept = [...(settings?.flags ?? [])].join().length <= settingsCharsMax ? settings : undefined;
    this.#note(
      { address, url, version, stopping, heldKeys, settings: kept, ...faults },
      { isInherited: false, caller, views: this.#viewsAfter(sent) },
    );
    for (const report of this.#reports.values()) {
      if (this.#reports.size <= gatewaysMax) {
        if (this.#ageMs(report) < forgetAfterMs) break;
        if (this.#isOnDeadHost(report)) continue;
      }
      this.#reports.delete(report.address);
      this.#unstored.add(report.address);
    }
    void this.#store();
  }

  /** The gateways, sorted by address. An inherited one is left out until it reports, or is known to be down. */
  list(): Gateway[] {
    return [...this.#reports.values()]
      .flatMap((report) => {
        const { address, url, version, lastSeenAtMs, stopping, isInherited, fault, keyServiceFault } = report;
        const ageMs = this.#ageMs(report);
        const up = !stopping && !isInherited && ageMs < downAfterMs;
        const hasCrashed = !stopping && ageMs >= downAfterMs && ageMs < forgetAfterMs;
        const isListed = up || hasCrashed || this.#isOnDeadHost(report);
        const faults = up && { ...(fault && { fault }), ...(keyServiceFault && { keyServiceFault }) };
        const settings = up ? report.settings : undefined;
        return isListed ? { address, url, version, lastSeenAtMs, up, settings, ...faults } : [];
      })
      .sort((a, b) => (a.address < b.address ? -1 : 1));
  }

  /** The gateways that have not said that they stop. A silent one may be cut off, and still serve. */
  get unstopped(): readonly (Pick<Report, "address" | "caller"> & { readonly isSilent: boolean })[] {
    return [...this.#reports.values()]
      .filter(({ stopping }) => !stopping)
      .map((report) => ({
        address: report.address,
        caller: report.caller,
        isSilent: this.#ageMs(report) >= downAfterMs,
      }));
  }

  /** Whether each process of this gateway that still reports goes by the view. */
  hasView(address: string, revision: number): boolean {
    const views = this.#reports.get(address)?.views;
    if (!views) return false;
    return [...views.values()].every((view) => view.revision >= revision || this.#ageMs(view) >= downAfterMs);
  }

  /** When it changes, each gateway compares its named keys with the cluster's record again. */
  get keysRound(): number {
    return this.#keysRound;
  }

  beginKeysRound(): void {
    this.#keysRound += 1;
  }

  /** Unlike {@link list}, this has the inherited gateways too: a rotation must not overlook them. */
  keys(): GatewayKeys[] {
    const isUpByAddress = new Map(this.list().map(({ address, up }) => [address, up]));
    return [...this.#reports.values()]
      .flatMap((report) => {
        const { address, stopping, heldKeys: keys } = report;
        const mayRun = !stopping && this.#ageMs(report) < downAfterMs;
        if (!mayRun && !isUpByAddress.has(address)) return [];
        const isAwaited = mayRun && keys?.round !== this.#keysRound;
        return { address, isUp: isUpByAddress.get(address) === true, isAwaited, keys };
      })
      .sort((a, b) => (a.address < b.address ? -1 : 1));
  }

  /** How many running gateways lack a named key that objects need. */
  get lackingKeys(): number {
    return this.keys().filter(({ isUp, keys }) => isUp && keys?.versions.some((one) => one.isNeeded && !one.isHeld))
      .length;
  }

  /**
   * The URL of a running gateway; if possible, one that other machines can reach.
   *
   * @throws QuorumError `precondition_failed` if none is running
   */
  async runningUrl(signal: CancelSignal, { allowsHttp }: { readonly allowsHttp: boolean }): Promise<string> {
    const { clock } = this.#options;
    for (;;) {
      const running = this.list().filter(({ up }) => up);
      const forOthers = running.find(({ url }) => !isLoopback(new URL(url).hostname));
      if (forOthers) return forOthers.url;
      const [local] = running;
      // On its own machine, a gateway also serves plain HTTP, for which nobody has to trust the cluster's certificate.
      if (local) return allowsHttp && local.url === `https://${local.address}` ? `http://${local.address}` : local.url;
      if (signal.aborted || clock.nowMs() - this.#startedMs >= firstReportMs) {
        throw refused("no S3 gateway is running, and links need one; start `quorumfs-s3`, or give a gateway's URL");
      }
      await pause(clock, 100);
    }
  }

  #viewsAfter({ address, viewRevision = 0, processId = 0 }: ReportGatewayRequest): Report["views"] {
    const before = [...(this.#reports.get(address)?.views ?? [])];
    const views = new Map(before.filter(([, view]) => this.#ageMs(view) < downAfterMs));
    // Reports may overtake each other.
    const revision = Math.max(viewRevision, views.get(processId)?.revision ?? 0);
    return views.set(processId, { revision, receivedAtMs: this.#options.clock.nowMs() });
  }

  #note(
    { address, url, version, stopping, fault, keyServiceFault, heldKeys, settings }: Identity,
    { isInherited, caller, views }: Pick<Report, "isInherited" | "caller" | "views">,
  ): void {
    const { clock } = this.#options;
    const times = { lastSeenAtMs: clock.wallMs(), receivedAtMs: clock.nowMs() };
    this.#reports.delete(address);
    this.#reports.set(address, {
      address,
      url,
      version,
      stopping,
      fault,
      keyServiceFault,
      heldKeys,
      settings,
      isInherited,
      caller,
      views,
      ...times,
    });
  }

  #ageMs({ receivedAtMs }: Pick<Report, "receivedAtMs">): number {
    return this.#options.clock.nowMs() - receivedAtMs;
  }

  #isOnDeadHost(report: Report): boolean {
    return this.#options.deadHosts().some((host) => listensOn(host, report));
  }

  /** Never rejects: what could not be stored is tried again with the next report. */
  async #store(): Promise<void> {
    if (this.#isStoring) return;
    const { disk, log } = this.#options;
    this.#isStoring = true;
    // A loop over a set also visits what is added to it meanwhile.
    for (const address of this.#unstored) {
      this.#unstored.delete(address);
      const report = this.#reports.get(address);
      const row =
        report &&
        ReportGatewayRequest.encode({
          ...report,
          usedKeys: [],
          fault: undefined,
          keyServiceFault: undefined,
          heldKeys: undefined,
          settings: undefined,
        }).finish();
      try {
        await disk.commit([this.#table.write(Buffer.from(address), row)]);
      } catch (error) {
        this.#unstored.add(address);
        log.warn("gateway.not-stored", { address, error });
        break;
      }
    }
    this.#isStoring = false;
  }
}
