/** Compares the two histories of a key. Whatever cannot be compared is reported as a difference. */
import { isDeepStrictEqual } from "node:util";
import { type ByteSink, type ByteSource, QuorumError } from "@quorumfs/core";
import { type BucketPass, reportLosses } from "./bucket-pass.js";
import { ContentCheck } from "./content-check.js";
import { newIdLoss } from "./messages.js";
import { wantedFor, withObject } from "./source-object.js";
import { describedAttributes } from "./target-bucket.js";
import { type Copy, type Histories, isSameRetention, matchesOf, type SourceVersion } from "../history/version.js";

export interface VerifyCounts {
  /** The versions and markers that both sides have. */
  compared: number;
  /** The content that was read from each side. */
  bytes: number;
  /** The objects that are current on both sides, by a listing of their own. */
  current: number;
}

export interface VerifyPass extends BucketPass {
  readonly counts: VerifyCounts;
  readonly readsContent: boolean;
}

export async function verifyKey(pass: VerifyPass, histories: Histories): Promise<void> {
  for await (const match of matchesOf(histories)) {
    pass.stopping.throwIfAborted();
    if (match.kind === "extra") await pass.fail(match.copy, "only the cluster has it, with this time, size and ETag");
    else if (match.kind !== "both")
      await pass.fail(match.version, "only the source has it, with this time, size and ETag");
    else await verifyVersion(pass, match.version, match.copy);
  }
}

async function verifyVersion(pass: VerifyPass, version: SourceVersion, copy: Copy): Promise<void> {
  if (version.id !== copy.id) await pass.lose(version, [newIdLoss]);
  let differences: readonly string[];
  try {
    differences = version.isMarker ? [] : await differencesOf(pass, version, copy);
  } catch (thrown) {
    pass.stopping.throwIfAborted();
    return pass.fail(version, `it could not be compared: ${QuorumError.from(thrown).message}`);
  }
  pass.counts.compared += 1;
  if (differences.length > 0) await pass.fail(version, `it differs in: ${differences.join(", ")}`);
}

function differencesOf(pass: VerifyPass, version: SourceVersion, copy: Copy): Promise<readonly string[]> {
  return withObject(pass.source, version, pass.readsContent ? "GET" : "HEAD", async (description, content) => {
    await reportLosses(pass, version, { description, copy });
    for (const remark of description.remarks) pass.remark(remark);
    const { attributes, lock } = wantedFor(copy, description);
    const stored = describedAttributes(copy);
    const differences = Object.keys({ ...attributes, ...stored })
      .filter((name) => attributes[name] !== stored[name])
      .map((name) => (name.startsWith("s3:") ? name.slice("s3:".length) : `metadata ${name}`));
    const hasSameMode = lock.retention?.mode === copy.lock.retention?.mode;
    if (!(description.hasEventHold ? hasSameMode : isSameRetention(lock, copy.lock))) differences.push("retention");
    if (lock.legalHold !== copy.lock.legalHold) differences.push("legal hold");
    const facts = await pass.target.factsOf(copy);
    // Content that equals the copy has the MD5 that the import has computed.
    const needsMd5 = pass.readsContent && !(copy.isImported && facts.isEtagChecked);
    using check = await ContentCheck.begin(version, description, { needsMd5 });
    if (pass.readsContent) {
      const inspect = (fragment: Uint8Array) => {
        pass.counts.bytes += fragment.length;
        return check.update(fragment);
      };
      if (!(await pass.target.read(copy, (ours) => hasSameBytes(ours, content, inspect)))) differences.push("content");
      if ((await check.end()) === "damaged")
        pass.remark("whose content in the source does not match its ETag or checksum");
    }
    const wanted = check.facts();
    // Only the content tells which of two readings is right.
    const checksums = [wanted.checksum, ...(pass.readsContent ? [] : description.checksums)];
    if (!checksums.some((checksum) => isDeepStrictEqual(checksum, facts.checksum))) differences.push("checksum");
    if (!isDeepStrictEqual(wanted.parts, facts.parts)) differences.push("part sizes");
    if (pass.readsContent && wanted.partSums && wanted.partSums !== facts.partSums) differences.push("part checksums");
    return differences;
  });
}

/** Reads both to their ends, side by side. @param inspect gets all of `theirs` */
async function hasSameBytes(ours: ByteSource, theirs: AsyncIterable<Uint8Array>, inspect: ByteSink): Promise<boolean> {
  const fragments = theirs[Symbol.asyncIterator]();
  const next = async (): Promise<Uint8Array | undefined> => {
    const step = await fragments.next();
    if (step.done) return undefined;
    await inspect(step.value);
    return step.value;
  };
  let isSame = true;
  let rest: Uint8Array | undefined;
  try {
    rest = await next();
    await ours.writeTo(async (fragment) => {
      for (let at = 0; at < fragment.length && isSame;) {
        const length = Math.min(rest?.length ?? 0, fragment.length - at);
        isSame =
          rest !== undefined && Buffer.compare(rest.subarray(0, length), fragment.subarray(at, at + length)) === 0;
        rest = length === rest?.length ? await next() : rest?.subarray(length);
        at += length;
      }
    });
    for (; rest; rest = await next()) isSame = false;
    return isSame;
  } finally {
    await fragments.return?.();
  }
}
