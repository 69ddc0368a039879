/**
 * Routes for several files at once. A browser streams a download to disk only if it follows a link, and a selection
 * does not fit into a URL. So the page posts the selection first, and gets a ticket to put in the link.
 */
import { checkPath, invalidArgument, type Random } from "@quorumfs/core";
import { Fields, Refusal } from "@quorumfs/service/http";
import type { ArchiveRequest, ArchiveTicket, BulkReport, DeleteReport } from "../api/index.js";
import { archiveFilesMax, checkArchive, writeArchive } from "../files/archive.js";
import { deleteFiles, moveFiles, purgeVersions, restoreFiles } from "../files/bulk.js";
import type { Viewer } from "../viewer.js";
import { attachmentHeader, sendBody, transferLimit } from "./content.js";
import { readFields, required } from "./fields.js";
import type { RequestContext, Routes } from "./route.js";

const changesMax = 1000;
const archivesMax = 32;
/** Tickets are used within a moment. Beyond this many for one login, the oldest is dropped. */
const ticketsMax = 16;

interface Ticket extends ArchiveTicket {
  readonly selection: ArchiveRequest;
}

export function selectionRoutes(random: Random): Routes {
  const archives = transferLimit(archivesMax);
  const tickets = new WeakMap<Viewer, readonly Ticket[]>();
  const ticketsOf = ({ viewer }: RequestContext) => tickets.get(viewer()) ?? [];
  return {
    "POST /api/files/delete": deleteSelection,
    "POST /api/files/restore": restoreSelection,
    "POST /api/files/purge": purgeSelection,
    "POST /api/files/move": moveSelection,
    "POST /api/files/archive": (context) =>
      archives.run(context.sharer, async (): Promise<ArchiveTicket> => {
        const selection = await readArchiveRequest(context);
        await checkArchive(await context.client(), selection, context);
        const id = Buffer.from(random.bytes(16)).toString("base64url");
        tickets.set(context.viewer(), [...ticketsOf(context), { id, selection }].slice(-ticketsMax));
        context.response.statusCode = 201;
        return { id };
      }),
    "GET /api/files/archive": (context) =>
      archives.run(context.sharer, async () => {
        const { request, response, query } = context;
        const ticket = ticketsOf(context).find(({ id }) => id === query.text("id"));
        if (!ticket) throw new Refusal(404, "not_found", "this download has expired; select the files again");
        response.setHeader("Content-Type", "application/zip");
        response.setHeader("Content-Disposition", attachmentHeader(archiveName(ticket.selection)));
        if (request.method === "HEAD") return void response.end();
        tickets.set(
          context.viewer(),
          ticketsOf(context).filter((other) => other !== ticket),
        );
        const { namedKeys, signal } = context;
        const client = await context.client();
        return sendBody(context, (sink) => writeArchive(client, ticket.selection, { namedKeys, signal, sink }));
      }),
  };
}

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

async function readArchiveRequest(context: RequestContext): Promise<ArchiveRequest> {
  const fields = await readFields(context, ["bucket", "prefix", "names"]);
  const names = fields.list("names", archiveFilesMax);
  if (names.length === 0 || !names.every((name) => typeof name === "string")) {
    throw invalidArgument("names must be a list of files and folders");
  }
  return { bucket: required(fields.text("bucket"), "bucket"), prefix: fields.text("prefix") ?? "", names };
}

/** Names the archive after the selected folder, or else after the folder that holds the selection. */
function archiveName({ bucket, prefix, names }: ArchiveRequest): string {
  const path = names.length === 1 ? prefix + names.join() : prefix;
  return `${path.split("/").findLast((segment) => segment !== "") ?? bucket}.zip`;
}
