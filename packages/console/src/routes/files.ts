import type { FileInfo } from "@quorumfs/client";
import { attributesMax, QuorumError, s3TagsAttribute } from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import { Fields } from "@quorumfs/service/http";
import type { Explanation, FileEntry, FilePage, FileStat, Pair, VersionPage, VersionView } from "../api/index.js";
import { folderEntries } from "../files/listing.js";
import { metadataOf, withMetadata } from "../files/metadata.js";
import { risksOlderVersion } from "../files/null-versions.js";
import { previewTypeOf } from "../files/preview.js";
import { explanationView } from "../views/explanation-view.js";
import { fileView, lockView, voteView } from "../views/file-view.js";
import { fileNameOf } from "./content.js";
import { readFields, required } from "./fields.js";
import type { RequestContext, Routes } from "./route.js";

const entriesDefault = 200;
const entriesMax = 1000;
const versionsPerPage = 50;

/** Routes for listings, and for everything about one file but its content. */
export const fileRoutes: Routes = {
  "GET /api/files": listFolder,
  "GET /api/files/stat": async (context): Promise<FileStat> => {
    const stat = await (await context.client()).stat(fileNameOf(context), { signal: context.signal });
    const { bucket, attributes, versionId = null } = stat.file;
    return {
      bucket,
      file: fileView(stat.file),
      attributes,
      ...metadataOf(attributes),
      revision: revisionOfFile(stat.file),
      ...lockView(stat.file),
      versionId,
      previewType: previewTypeOf(stat.file) ?? null,
      vote: voteView(stat),
    };
  },
  "GET /api/files/explain": async (context): Promise<Explanation> =>
    explanationView(await (await context.client()).explain(fileNameOf(context), { signal: context.signal })),
  "GET /api/files/versions": listVersions,
  "POST /api/files/metadata": changeMetadata,
  "POST /api/files/legal-hold": async (context) => {
    const fields = await readFields(context, ["versionId", "legalHold"]);
    const change = { versionId: fields.text("versionId"), legalHold: required(fields.flag("legalHold"), "legalHold") };
    await (await context.client()).lock(fileNameOf(context), { ...change, signal: context.signal });
    context.response.statusCode = 204;
  },
};

async function listFolder({ client, query, signal }: RequestContext): Promise<FilePage> {
  const bucket = query.required("bucket");
  const prefix = query.text("prefix") ?? "";
  const limit = query.whole("limit", entriesMax) ?? entriesDefault;
  const past = (["deleted", "versions"] as const).find((name) => name === query.text("past")) ?? query.whole("past");
  let isPartial = false;
  const listing = folderEntries(await client(), {
    bucket,
    prefix,
    delimiter: query.text("delimiter") ?? "/",
    after: query.text("after") ?? "",
    // Fetch one extra entry to learn whether there is another page.
    pageSize: limit + 1,
    afterVersionId: query.text("afterVersion"),
    past,
    onPartial: () => (isPartial = true),
    signal,
  });
  const entries: FileEntry[] = [];
  for await (const entry of listing) {
    if (entries.length === limit)
      return { bucket, prefix, entries, isPartial, nextAfter: entries.at(-1)?.path ?? null };
    entries.push(entry);
  }
  return { bucket, prefix, entries, isPartial, nextAfter: null };
}

async function listVersions({ client, query, signal }: RequestContext): Promise<VersionPage> {
  const path = query.required("path");
  const afterVersionId = query.text("after");
  const listing = (await client()).versions(query.required("bucket"), {
    prefix: path,
    ...(afterVersionId && { after: path, afterVersionId }),
    pageSize: versionsPerPage + 1,
    signal,
  });
  const versions: VersionView[] = [];
  let nextAfter: string | null = null;
  for await (const entry of listing) {
    if (entry.kind !== "version" || entry.path !== path) break;
    if (versions.length === versionsPerPage) return { versions, nextAfter };
    const { versionId, isLatest, isDeleteMarker, sequence } = entry;
    versions.push({ ...fileView(entry), ...lockView(entry), versionId, isLatest, isDeleteMarker });
    // Unlike the version id "null", the sequence still marks the position after that version has been purged.
    nextAfter = String(sequence);
  }
  return { versions, nextAfter: null };
}

async function changeMetadata(context: RequestContext): Promise<void> {
  const { query, response, signal } = context;
  const fields = await readFields(context, ["version", "metadata", "tags", "acceptsLoss"]);
  const ifVersion = required(fields.whole("version", Number.MAX_SAFE_INTEGER), "version");
  const client = await context.client();
  const { file } = await client.stat(fileNameOf(context), { signal });
  const revision = query.text("revision");
  if (file.version !== ifVersion || (revision !== undefined && revision !== revisionOfFile(file))) {
    const message = `${file.name} has changed since this page was loaded; reload it`;
    throw new QuorumError({ code: "precondition_failed", message, details: { currentVersion: file.version } });
  }
  const pairs = (name: "metadata" | "tags"): readonly Pair[] =>
    fields.unchecked(name) === undefined
      ? metadataOf(file.attributes)[name]
      : fields.list(name, attributesMax).map(pairOf);
  const attributes = withMetadata(file.attributes, { metadata: pairs("metadata"), tags: pairs("tags") });
  const changesOnlyTags = Object.keys({ ...file.attributes, ...attributes }).every(
    (name) => name === s3TagsAttribute || attributes[name] === file.attributes[name],
  );
  // As in S3, new metadata makes a new version, and new tags do not. A change in place needs more rights, so metadata
  // gets one only to save an older null version.
  const inPlace = changesOnlyTags || (!fields.flag("acceptsLoss") && (await risksOlderVersion(client, file, signal)));
  await client.setAttributes(file.name, attributes, { ifVersion, inPlace, signal });
  response.statusCode = 204;
}

function revisionOfFile({ version, attributes }: FileInfo): string {
  return revisionOf.file(version, attributes);
}

function pairOf(item: unknown): Pair {
  const pair = new Fields(item, ["name", "value"]);
  return { name: pair.text("name") ?? "", value: pair.text("value") ?? "" };
}
