/** Routes that change several files at once. */
import { checkPath } from "@quorumfs/core";
import { Fields } from "@quorumfs/service/http";
import type { BulkReport, DeleteReport, NullVersionReport } from "../api/index.js";
import { deleteFiles, moveFiles, purgeVersions, restoreFiles } from "../files/bulk.js";
import { nullVersionsAtRisk } from "../files/null-versions.js";
import { readFields, required, textList } from "./fields.js";
import type { RequestContext, Routes } from "./route.js";

const changesMax = 1000;

export const selectionRoutes: Routes = {
  "POST /api/files/delete": deleteSelection,
  "POST /api/files/restore": restoreSelection,
  "POST /api/files/purge": purgeSelection,
  "POST /api/files/move": moveSelection,
  "POST /api/files/null-versions": findNullVersions,
};

async function deleteSelection(context: RequestContext): Promise<DeleteReport> {
  const request = await readSelection(context, ["path", "version"], (file) => ({
    version: required(file.whole("version", Number.MAX_SAFE_INTEGER), "version"),
  }));
  const { failures } = await deleteFiles(await context.client(), request, context.signal);
  return { deleted: request.files.length - failures.length, failures };
}

async function restoreSelection(context: RequestContext): Promise<BulkReport> {
  return restoreFiles(await context.client(), await readVersions(context), context.signal);
}

async function purgeSelection(context: RequestContext): Promise<BulkReport> {
  const request = {
    ...(await readVersions(context)),
    bypassGovernance: context.query.text("bypassGovernance") === "true",
  };
  return purgeVersions(await context.client(), request, context.signal);
}

function readVersions(context: RequestContext) {
  return readSelection(context, ["path", "versionId", "currentVersion"], (file) => ({
    versionId: required(file.text("versionId"), "versionId"),
    currentVersion: required(file.number("currentVersion"), "currentVersion"),
  }));
}

async function moveSelection(context: RequestContext): Promise<BulkReport> {
  const request = await readSelection(context, ["path", "to"], (file) => ({ to: pathIn(file, "to") }));
  // The connection is silent while a large file is copied. The SDK ends a copy that makes no progress.
  context.response.setTimeout(0);
  return moveFiles(await context.client(), request, context.signal);
}

/** A path that is not valid fails alone, so that it does not hold up the other files of an upload. */
async function findNullVersions(context: RequestContext): Promise<NullVersionReport> {
  const fields = await readFields(context, ["bucket", "paths"]);
  const request = { bucket: required(fields.text("bucket"), "bucket"), paths: textList(fields, "paths") ?? [] };
  return nullVersionsAtRisk(await context.client(), request, context.signal);
}

async function readSelection<Rest>(
  context: RequestContext,
  allowedNames: readonly string[],
  readOtherFields: (file: Fields) => Rest,
) {
  const fields = await readFields(context, ["bucket", "files"]);
  const files = fields.list("files", changesMax).map((item) => {
    const file = new Fields(item, allowedNames);
    return { path: pathIn(file, "path"), ...readOtherFields(file) };
  });
  return { bucket: required(fields.text("bucket"), "bucket"), files };
}

/** The report repeats the path of each file that fails, so one that is too long fails the whole request. */
function pathIn(file: Fields, name: string): string {
  return checkPath(required(file.text(name), name));
}
