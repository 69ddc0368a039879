/** The named keys that a restore's objects need. A backup has their envelopes, but never the keys. */
import type { FileInfo, GatewayKeys } from "@quorumfs/client";
import {
  freshlyReportedKeys,
  gatewaysLacking,
  holdsVersion,
  type KeyRecord,
  replaceWrapping,
  reportedKeys,
  versionIn,
} from "@quorumfs/client/keys";
import { assert, envelopeOf, type KeyVersion, keyVersionText, QuorumError } from "@quorumfs/core";

type HasAttributes = Pick<FileInfo, "attributes">;

export class RestoredKeys {
  readonly #record: KeyRecord;
  readonly #needed = new Map<string, KeyVersion>();
  #gateways: Promise<readonly GatewayKeys[] | undefined> | undefined;
  #mayRecord: boolean;

  constructor(record: KeyRecord, { dryRun }: { readonly dryRun: boolean }) {
    this.#record = record;
    this.#mayRecord = !dryRun;
  }

  /** For an object that a dry run would restore. */
  expect(object: HasAttributes): void {
    const version = versionOf(object);
    if (version) this.#needed.set(keyVersionText(version), version);
  }

  /** For an object that is in the cluster now. */
  async note(object: HasAttributes): Promise<void> {
    this.expect(object);
    if (!this.#mayRecord) return;
    await this.#record.note(envelopeOf(object)).catch((thrown: unknown) => {
      // Only operators may. The next `kms status` or rewrap records it.
      if (QuorumError.from(thrown).code !== "permission_denied") throw thrown;
      this.#mayRecord = false;
    });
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
  restoreWrapping(saved: HasAttributes, file: FileInfo): Promise<boolean> {
    const [envelope, wrapped] = [envelopeOf(file), envelopeOf(saved)?.wrapped];
    assert(envelope !== undefined && wrapped !== undefined, "only an encrypted object needs its saved wrapping");
    return replaceWrapping(this.#record.options, { file, envelope }, { wrapped });
  }

  /** The noted versions that a running gateway lacks, or that none is known to hold. */
  async missing(): Promise<readonly (KeyVersion & { readonly lackedBy: readonly string[] })[]> {
    if (this.#needed.size === 0) return [];
    const { options } = this.#record;
    if (this.#missingAt(await reportedKeys(options.cluster, options.call)).length === 0) return [];
    return this.#missingAt(await freshlyReportedKeys(options));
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
