/**
 * Notices a disk that fails while its DataNode runs. Otherwise a node whose disk hangs, or an idle one whose disk is
 * gone, could keep sending heartbeats, and the cluster would never rebuild its files.
 */
import { type Clock, pause } from "@quorumfs/core";

const probeEveryMs = 10_000;

/** Twice the time that Linux gives a SCSI or NVMe command before it resets the device. A busy disk answers sooner. */
const hangsAfterMs = 60_000;

/**
 * @param probe resolves with a reason if the disk has failed
 * @returns that reason, once the disk fails or hangs
 */
export async function diskFailure(probe: () => Promise<string | undefined>, clock: Clock): Promise<string> {
  for (;;) {
    await pause(clock, probeEveryMs);
    const reason = await new Promise<string | undefined>((resolve) => {
      const cancel = clock.after(hangsAfterMs, () => resolve(`it has not answered for ${hangsAfterMs / 1000} s`));
      void probe().then(resolve).finally(cancel);
    });
    if (reason !== undefined) return reason;
  }
}
