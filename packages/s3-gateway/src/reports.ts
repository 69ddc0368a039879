/** Periodically reports to the SuperNode that this gateway is running, its URL, its health, and the access keys used. */
import { hostname } from "node:os";
import type { GatewayReport, HeldKeys, QuorumFs } from "@quorumfs/client";
import {
  addressOf,
  alignedMs,
  type Clock,
  type KeyService,
  type Log,
  pause,
  QuorumError,
  routineOf,
} from "@quorumfs/core";
import { installedVersion } from "@quorumfs/platform";
import type { BucketChange } from "./buckets/bucket-names.js";
import type { S3GatewayConfig } from "./config.js";
import type { KeyWatch } from "./encryption/key-watch.js";
import type { Health } from "./health.js";

const reportEveryMs = 3_000;
/** The first and the last report delay the gateway's start and stop by this much at most. */
const timeoutMs = 1_000;

type Identity = Pick<GatewayReport, "address" | "url" | "version" | "settings" | "listensEverywhere">;

export interface ReportsOptions {
  readonly fs: Pick<QuorumFs, "gateways" | "buckets">;
  readonly health: Pick<Health, "check" | "last">;
  readonly kms?: Pick<KeyService, "fault"> | undefined;
  readonly keyWatch: KeyWatch;
  /** Resolves to whether the gateway's other threads go by this change. */
  readonly catchUp: (change: BucketChange) => Promise<boolean>;
  readonly clock: Clock;
  readonly log: Log;
}

export class Reports {
  readonly #options: ReportsOptions;
  readonly #closing = new AbortController();
  #usedKeys = new Set<string>();
  #keysRound = 0;
  #answeredRound = 0;
  #heldKeys: HeldKeys | undefined;
  #viewRevision = 0;
  #confirming: Promise<void> | undefined;
  #running: Promise<void> | undefined;

  constructor(options: ReportsOptions) {
    this.#options = options;
  }

  keyUsed(name: string): void {
    this.#usedKeys.add(name);
  }

  /** Resolves after the first report, even if it has failed. */
  async start(identity: Identity): Promise<void> {
    const { fs, kms, log } = this.#options;
    if (fs.buckets.autoEncryption().isOn && !identity.settings?.["kms-auto-encryption"]) {
      log.error("kms.flag-missing", {
        reason: `the cluster has auto-encryption, so this gateway ${kms ? "encrypts anyway" : "refuses writes"}`,
        advice: "start it with the named keys and --kms-auto-encryption, or run: quorumfs kms end-auto-encryption",
      });
    }
    await this.#send(identity);
    this.#confirming = this.#confirmViews(identity);
    this.#running = this.#repeat(identity);
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #repeat(identity: Identity): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#closing;
    // Closing cuts the pause short, and one last report tells the SuperNode that this gateway is stopping.
    for (let stopping = false; !stopping;) {
      // A command may be waiting for the answer to a new round.
      if (this.#keysRound !== this.#answeredRound) {
        await this.#lookAtKeys();
        await this.#send(identity);
      }
      await pause(routineOf(clock), alignedMs(clock, reportEveryMs), signal);
      if (!signal.aborted) await Promise.all([this.#options.health.check({ isRoutine: true }), this.#lookAtKeys()]);
      stopping = signal.aborted;
      // No other report may arrive after the last one.
      if (stopping) await this.#confirming;
      await this.#send(identity, stopping);
    }
  }

  /** Reports each view at once, since a change of who has access to a bucket is answered only when all gateways have it. */
  async #confirmViews(identity: Identity): Promise<void> {
    const { fs, catchUp, clock } = this.#options;
    const { signal } = this.#closing;
    let confirmed = new Map<string, number>();
    for (;;) {
      const revision = await fs.gateways.nextView(this.#viewRevision, signal);
      if (signal.aborted) return;
      const present = new Map(fs.buckets.known().map(({ name, settingsRevision = 0 }) => [name, settingsRevision]));
      const changed = [...present].filter(
        ([name, settingsRevision]) => settingsRevision !== (confirmed.get(name) ?? 0),
      );
      const seen = await Promise.all(changed.map(([name, settingsRevision]) => catchUp({ name, settingsRevision })));
      if (signal.aborted) return;
      if (seen.includes(false)) {
        await pause(clock, timeoutMs, signal);
        continue;
      }
      [confirmed, this.#viewRevision] = [present, revision];
      await this.#send(identity);
    }
  }

  async #lookAtKeys(): Promise<void> {
    this.#answeredRound = this.#keysRound;
    this.#heldKeys = await this.#options.keyWatch.look(this.#keysRound);
  }

  async #send(identity: Identity, stopping = false): Promise<void> {
    const { fs, health, kms, log } = this.#options;
    const { own } = health.last ?? {};
    const fault = own && `${own.reason} (${own.detail})`;
    const keyServiceFault = kms?.fault?.();
    const usedKeys = [...this.#usedKeys];
    this.#usedKeys = new Set();
    try {
      const report = { ...identity, usedKeys, stopping, fault, keyServiceFault, heldKeys: this.#heldKeys };
      await fs.gateways.report(
        { ...report, viewRevision: this.#viewRevision },
        { timeoutMs, onKeysRound: (round) => (this.#keysRound = round) },
      );
    } catch (thrown) {
      for (const name of usedKeys) this.#usedKeys.add(name);
      log.debug("s3.not-reported", { reason: QuorumError.from(thrown).message });
    }
  }
}

/** @param listener the bound port, whether it serves HTTPS, and the extra names in its certificate */
export function gatewayIdentity(
  config: S3GatewayConfig,
  listener: { readonly port: number; readonly hasTls: boolean; readonly names: readonly string[] },
): Identity {
  const { host, publicUrl } = config;
  const { port, hasTls, names } = listener;
  const isWildcardHost = host === "0.0.0.0" || host === "::";
  const address = addressOf(isWildcardHost ? hostname() : host, port);
  const name = names.find((one) => !one.startsWith("*"));
  const publicAddress = isWildcardHost && name !== undefined ? addressOf(name, port) : address;
  const url = publicUrl ?? `${hasTls ? "https" : "http"}://${publicAddress}`;
  const listText = (items: readonly string[] = []) => [...items].sort().join(",");
  const settings = {
    "allow-http": config.allowsHttp || !hasTls ? "true" : "",
    "trusted-proxy": config.trustedProxies?.length ? "true" : "",
    domain: listText(config.domains.filter((domain) => domain !== "localhost")),
    "website-port": String(config.websitePort ?? ""),
    "website-domain": listText(config.websiteDomains),
    region: config.region ?? "us-east-1",
    "cors-origin": listText(config.corsOrigins),
    "public-acls": config.publicAcls,
    "kms-auto-encryption": config.encryptsByDefault ? "true" : "",
  };
  return { address, url, version: installedVersion(), settings, listensEverywhere: isWildcardHost };
}
