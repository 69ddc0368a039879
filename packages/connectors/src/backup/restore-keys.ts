/** The named keys that a restore's objects need. A backup has their envelopes, but never the keys. */
import type { FileInfo, GatewayKeys } from "@quorumfs/client";
import {
  freshlyReportedKeys,
  gatewaysLacking,
  holdsVersion,
  type KeyRecord,
  replaceWrapping,
  reportedKeys,
} from "@quorumfs/client/keys";
import {
  assert,
  envelopeOf,
  findVersion,
  type KeyVersion,
  keyVersionText,
  QuorumError,
  versionIn,
} from "@quorumfs/core";

type HasAttributes = Pick<FileInfo, "attributes">;

export class RestoredKeys {
  readonly #record: KeyRecord;
  readonly #needed = new Map<string, KeyVersion>();
  readonly #tell: (text: string) => void;
  readonly #told = new Set<string>();
  #gateways: Promise<readonly GatewayKeys[] | undefined> | undefined;
  #mayRecord: boolean;

  constructor(
    record: KeyRecord,
    { dryRun, tell }: { readonly dryRun: boolean; readonly tell: (text: string) => void },
  ) {
    this.#tell = tell;
    this.#record = record;
    this.#mayRecord = !dryRun;
  }

  /** For an object that a dry run would restore. */
  expect(object: HasAttributes): void {
    const version = versionOf(object);
    if (version) this.#needed.set(keyVersionText(version), version);
  }

  /** For an object that is in the cluster, or about to be stored. DataNodes refuse it while its version is unneeded. */
  async note(object: HasAttributes): Promise<void> {
    this.expect(object);
    const version = versionOf(object);
    if (!version || !this.#mayRecord) return;
    try {
      const before = findVersion((await this.#record.read()).versions, version);
      await this.#record.note(envelopeOf(object));
      if (before?.state === "unneeded")
        this.#tellOnce(`${keyVersionText(version)} was unneeded, and is needed again; keep it until the next rewrap`);
    } catch (thrown) {
      // Only operators may. The next `kms status` or rewrap records it.
      if (QuorumError.from(thrown).code !== "permission_denied") throw thrown;
      this.#mayRecord = false;
    }
  }

  #tellOnce(text: string): void {
    if (!this.#told.has(text)) this.#tell(text);
    this.#told.add(text);
  }

  /** Whether gateways can open the saved wrapping of an object, and none the one that it has now. */
  async needsSavedWrapping(object: Readonly<Record<"saved" | "existing", HasAttributes>>): Promise<boolean> {
    const [saved, existing] = [versionOf(object.saved), versionOf(object.existing)];
    if (!saved || !existing || saved.version === existing.version) return false;
    const running = (await (this.#gateways ??= freshlyReportedKeys(this.#record.options)))?.filter(({ isUp }) => isUp);
    if (!running?.some((one) => holdsVersion(one, saved))) return false;
    return running.every((one) => holdsVersion(one, existing) === false);
  }

  /** @returns false if the object has changed meanwhile */
  async restoreWrapping(saved: HasAttributes, file: FileInfo): Promise<boolean> {
    const [envelope, wrapped] = [envelopeOf(file), envelopeOf(saved)?.wrapped];
    assert(envelope !== undefined && wrapped !== undefined, "only an encrypted object needs its saved wrapping");
    await this.note(saved);
    return replaceWrapping(this.#record.options, { file, envelope }, { wrapped });
  }

  /** The noted versions that a running gateway lacks, or that none is known to hold. */
  async missing(): Promise<readonly (KeyVersion & { readonly lackedBy: readonly string[] })[]> {
    if (this.#needed.size === 0) return [];
    const { options } = this.#record;
    if (this.#missingAt(await reportedKeys(options.cluster, options.call)).length === 0) return [];
    return this.#missingAt(await freshlyReportedKeys(options));
  }

  /** Whether the caller may ask the gateways what they hold. */
  async mayAsk(): Promise<boolean> {
    const { cluster, call } = this.#record.options;
    return (await reportedKeys(cluster, call)) !== undefined;
  }

  #missingAt(gateways: readonly GatewayKeys[] = []) {
    return [...this.#needed.values()]
      .map((version) => ({ ...version, lackedBy: gatewaysLacking(gateways, version) }))
      .filter(
        (one) => one.lackedBy.length > 0 || !gateways.some((gateway) => gateway.isUp && holdsVersion(gateway, one)),
      );
  }
}

function versionOf(object: HasAttributes): KeyVersion | undefined {
  const envelope = envelopeOf(object);
  return envelope && versionIn(envelope);
}
