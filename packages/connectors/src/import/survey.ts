/** Tells from the listings alone what an import would do with a bucket's objects. */
import { type BucketPass, forEachKey } from "./bucket-pass.js";
import type { SourceLosses } from "./source-losses.js";
import { encryptionLosses } from "./encryption.js";
import { clientKeyMessage, conflictMessage, longRetentionLoss, newIdLoss, passedMessage } from "./messages.js";
import { hasForeignVersions, isRetainedTooLong, keepsId, matchesOf } from "../history/version.js";

export interface Survey {
  /** What the source has. `versions` leaves out the markers. */
  versions: number;
  markers: number;
  bytes: number;
  /** The versions and markers that the cluster lacks. */
  missing: number;
  missingBytes: number;
  /** Imported versions that the source no longer lists. */
  gone: number;
}

export async function surveyBucket(pass: BucketPass, losses: SourceLosses): Promise<Survey> {
  const survey: Survey = { versions: 0, markers: 0, bytes: 0, missing: 0, missingBytes: 0, gone: 0 };
  await forEachKey(pass, async (histories) => {
    const isForeign = await hasForeignVersions(histories);
    for await (const match of matchesOf(histories)) {
      if ("copy" in match && !isForeign) await losses.add(histories.source, match);
      if (match.kind === "extra") {
        if (!isForeign) survey.gone += 1;
        continue;
      }
      const { version } = match;
      survey[version.isMarker ? "markers" : "versions"] += 1;
      survey.bytes += version.size;
      const copy = match.kind === "both" ? match.copy : undefined;
      const encryption = version.extras?.encryption === "by the store" ? "s3" : undefined;
      const lacks = [
        ...encryptionLosses(pass, encryption, copy).map((loss) => ({ ...loss, isWritten: copy !== undefined })),
        ...((copy ? copy.id === version.id : keepsId(version)) ? [] : [newIdLoss]),
        ...(version.extras && isRetainedTooLong(version.extras.lock) ? [longRetentionLoss] : []),
      ];
      await pass.lose(version, lacks);
      if (copy) continue;
      if (version.extras?.encryption === "by the client's key") await pass.fail(version, clientKeyMessage);
      else if (isForeign) await pass.fail(version, conflictMessage);
      else if (match.kind === "passed") await pass.fail(version, passedMessage);
      else if (version.extras?.metadataFault) await pass.fail(version, version.extras.metadataFault);
      else if (/^(GLACIER|DEEP_ARCHIVE)$/.test(version.storageClass))
        pass.remark("in an archive class, to be restored in the source before the import can read them");
      if (isForeign || match.kind === "passed" || version.extras?.encryption === "by the client's key") continue;
      survey.missing += 1;
      survey.missingBytes += version.size;
    }
  });
  return survey;
}
