/** Tells which named keys the copies at this site need, and its gateways lack. Keys never travel between sites. */
import type { QuorumFs } from "@quorumfs/client";
import { completeRecord, gatewaysLacking, hasKeyRecord, isNeeded, type KeyRecord } from "@quorumfs/client/keys";
import { keyVersionText } from "@quorumfs/core";

export class SiteKeys {
  readonly record: KeyRecord;
  #scan: Promise<unknown> | undefined;

  constructor(record: KeyRecord) {
    this.record = record;
  }

  async problemOf(bucket: string, there: QuorumFs): Promise<string | undefined> {
    const { cluster, call } = this.record.options;
    // For copies from before the record. Gateways without keys do not look for them.
    if (hasKeyRecord(there)) this.#scan ??= completeRecord(this.record).catch(() => (this.#scan = undefined));
    if (!hasKeyRecord(cluster)) return undefined;
    const needed = (await this.record.read()).versions.filter(
      (one) => isNeeded(one) && one.siteBuckets?.includes(bucket),
    );
    const gateways = needed.length > 0 ? await cluster.gateways.keys(call) : [];
    const missing = needed.find((one) => gatewaysLacking(gateways, one).length > 0);
    return (
      missing && `the copy needs ${keyVersionText(missing)}, which its gateways lack; give both sites the same keys`
    );
  }
}
