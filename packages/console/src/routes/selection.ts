/**
 * Routes for several files at once. A browser streams a download to disk only if it follows a link, and a selection
 * does not fit into a URL. So the page posts the selection first, and gets a ticket to put in the link.
 */
import { pipeline } from "node:stream/promises";
import { invalidArgument, type Random } from "@quorumfs/core";
import { Fields, readJson, Refusal } from "@quorumfs/service/http";
import type { ArchiveRequest, ArchiveTicket, DeleteReport } from "../api/index.js";
import { archiveFilesMax, checkArchive, openArchive } from "../files/archive.js";
import { deleteFiles } from "../files/delete-files.js";
import type { Viewer } from "../viewer.js";
import { attachment, transfers } from "./content.js";
import type { Exchange, Routes } from "./route.js";

const deletesMax = 1000;
const selectionBytesMax = 4 * 2 ** 20;
const archivesMax = 4;
/** Tickets are used within a moment. Beyond this many, the oldest is dropped. */
const ticketsMax = 16;

interface Ticket extends ArchiveTicket {
  readonly viewer: Viewer;
  readonly selection: ArchiveRequest;
}

export function selectionRoutes(random: Random): Routes {
  const archives = transfers(archivesMax);
  let tickets: readonly Ticket[] = [];
  return {
    "POST /api/files/delete": deleteSelection,
    "POST /api/files/archive": (exchange) =>
      archives.run(async (): Promise<ArchiveTicket> => {
        const selection = await readArchiveRequest(exchange);
        await checkArchive(await exchange.client(), selection, exchange.signal);
        const id = Buffer.from(random.bytes(16)).toString("base64url");
        tickets = [...tickets, { id, viewer: exchange.viewer(), selection }].slice(-ticketsMax);
        exchange.response.statusCode = 201;
        return { id };
      }),
    "GET /api/files/archive": (exchange) =>
      archives.run(async () => {
        const { request, response, query, signal } = exchange;
        const ticket = tickets.find(({ id, viewer }) => id === query.text("id") && viewer === exchange.viewer());
        if (!ticket) throw new Refusal(404, "not_found", "this download has expired; select the files again");
        response.setHeader("Content-Type", "application/zip");
        response.setHeader("Content-Disposition", attachment(archiveName(ticket.selection)));
        if (request.method === "HEAD") return void response.end();
        tickets = tickets.filter((other) => other !== ticket);
        await pipeline(await openArchive(await exchange.client(), ticket.selection, signal), response);
      }),
  };
}

async function deleteSelection({ client, request, clock, signal }: Exchange): Promise<DeleteReport> {
  const fields = new Fields(await readJson(request, clock, selectionBytesMax), ["bucket", "files"]);
  const files = fields.list("files", deletesMax).map((item) => {
    const file = new Fields(item, ["path", "version"]);
    const [path, version] = [file.text("path"), file.whole("version", Number.MAX_SAFE_INTEGER)];
    if (path === undefined || version === undefined) throw invalidArgument("each file needs a path and a version");
    return { path, version };
  });
  return deleteFiles(await client(), { bucket: bucketOf(fields), files }, signal);
}

async function readArchiveRequest({ request, clock }: Exchange): Promise<ArchiveRequest> {
  const fields = new Fields(await readJson(request, clock, selectionBytesMax), ["bucket", "prefix", "names"]);
  const names = fields.list("names", archiveFilesMax);
  if (names.length === 0 || !names.every((name) => typeof name === "string")) {
    throw invalidArgument("names must be a list of files and folders");
  }
  return { bucket: bucketOf(fields), prefix: fields.text("prefix") ?? "", names };
}

function bucketOf(fields: Fields): string {
  const bucket = fields.text("bucket");
  if (bucket === undefined) throw invalidArgument("bucket is missing");
  return bucket;
}

/** Names the archive after the selected folder, or else after the folder that holds the selection. */
function archiveName({ bucket, prefix, names }: ArchiveRequest): string {
  const path = names.length === 1 ? prefix + names.join() : prefix;
  return `${path.split("/").findLast((segment) => segment !== "") ?? bucket}.zip`;
}
