/** Compares the two histories of a key. Whatever cannot be compared is reported as a difference. */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { hasEnvelope, QuorumError } from "@quorumfs/core";
import type { BucketPass } from "./bucket-pass.js";
import { ContentCheck } from "./content-check.js";
import { newIdRemark, plaintextCopyMessage } from "./messages.js";
import { withObject } from "./source-object.js";
import { describedAttributes } from "./target-bucket.js";
import { type Copy, type Histories, isSameRetention, matchesOf, type SourceVersion } from "../history/version.js";

export interface VerifyCounts {
  /** The versions and markers that both sides have. */
  compared: number;
  /** The content that was read from each side. */
  bytes: number;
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
  if (version.id !== copy.id) pass.remark(newIdRemark);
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
    const { attributes, lock, losses } = description;
    for (const loss of losses) pass.remark(loss);
    if (description.encryption && pass.needsNamedKey && !hasEnvelope(copy))
      await pass.fail(version, plaintextCopyMessage);
    const stored = describedAttributes(copy);
    const differences = Object.keys({ ...attributes, ...stored })
      .filter((name) => attributes[name] !== stored[name])
      .map((name) => (name.startsWith("s3:") ? name.slice("s3:".length) : `metadata ${name}`));
    if (!isSameRetention(lock, copy.lock)) differences.push("retention");
    if (lock.legalHold !== copy.lock.legalHold) differences.push("legal hold");
    const check = new ContentCheck(version, description);
    if (pass.readsContent) {
      const ofSource = await sha256Of(check.through(content), pass.counts);
      if (ofSource !== (await sha256Of(await pass.target.read(copy)))) differences.push("content");
      if (check.verdict() === "damaged") pass.remark("whose content in the source does not match its ETag or checksum");
    }
    const [wanted, facts] = [check.facts(), await pass.target.factsOf(copy)];
    if (!isDeepStrictEqual(wanted.checksum, facts.checksum)) differences.push("checksum");
    if (!isDeepStrictEqual(wanted.parts, facts.parts)) differences.push("part sizes");
    if (pass.readsContent && wanted.partSums && wanted.partSums !== facts.partSums) differences.push("part checksums");
    return differences;
  });
}

async function sha256Of(content: AsyncIterable<Uint8Array>, counts = { bytes: 0 }): Promise<string> {
  const hash = createHash("sha256");
  for await (const bytes of content) {
    hash.update(bytes);
    counts.bytes += bytes.length;
  }
  return hash.digest("hex");
}
