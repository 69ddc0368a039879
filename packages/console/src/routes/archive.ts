/**
 * Downloads a selection as a ZIP file. A browser streams a download to disk only if it follows a link, and a selection
 * does not fit into a URL. So the page posts the selection first, and gets a ticket to put in the link. With the same
 * ticket, it asks how the download has ended.
 */
import { invalidArgument, QuorumError, type Random } from "@quorumfs/core";
import { Refusal } from "@quorumfs/service/http";
import type { ArchiveRequest, ArchiveStatus, ArchiveTicket } from "../api/index.js";
import { archiveFilesMax, checkArchive, writeArchive } from "../files/archive.js";
import type { Viewer } from "../viewer.js";
import { attachmentHeader, sendBody, transferLimit } from "./content.js";
import { readFields, required } from "./fields.js";
import type { RequestContext, Routes } from "./route.js";

const archivesMax = 32;
/** Beyond this many for one login, the oldest is dropped, unless it is being sent. */
const ticketsMax = 16;

interface Ticket {
  readonly id: string;
  /** Undefined once the download has begun. */
  selection: ArchiveRequest | undefined;
  status: ArchiveStatus;
}

export function archiveRoutes(random: Random): Routes {
  const archives = transferLimit(archivesMax);
  const tickets = new WeakMap<Viewer, readonly Ticket[]>();
  const ticketsOf = ({ viewer }: RequestContext) => tickets.get(viewer()) ?? [];
  const requireTicket = (context: RequestContext): Ticket => {
    const ticket = ticketsOf(context).find(({ id }) => id === context.query.text("id"));
    if (!ticket) throw expiredError();
    return ticket;
  };
  return {
    "POST /api/files/archive": (context) =>
      archives.run(context.sharer, async (): Promise<ArchiveTicket> => {
        const selection = await readArchiveRequest(context);
        const changes = await checkArchive(await context.client(), selection, context);
        const id = Buffer.from(random.bytes(16)).toString("base64url");
        const all: readonly Ticket[] = [...ticketsOf(context), { id, selection, status: { state: "waiting" } }];
        const kept = all.filter(({ status }, index) => status.state === "sending" || all.length - index <= ticketsMax);
        tickets.set(context.viewer(), kept);
        context.response.statusCode = 201;
        return { id, ...changes };
      }),
    "GET /api/files/archive": async (context) => {
      const { request, response, namedKeys, signal } = context;
      const ticket = requireTicket(context);
      const { selection } = ticket;
      if (!selection) throw expiredError();
      response.setHeader("Content-Type", "application/zip");
      response.setHeader("Content-Disposition", attachmentHeader(archiveName(selection)));
      if (request.method === "HEAD") return void response.end();
      ticket.selection = undefined;
      ticket.status = { state: "sending" };
      try {
        await archives.run(context.sharer, async () => {
          const client = await context.client();
          await sendBody(context, (sink) => writeArchive(client, selection, { namedKeys, signal, sink }));
        });
        ticket.status = { state: "ended" };
      } catch (thrown) {
        ticket.status = { state: "failed", message: QuorumError.from(thrown).message };
        throw thrown;
      }
    },
    "GET /api/files/archive/status": async (context): Promise<ArchiveStatus> => requireTicket(context).status,
  };
}

function expiredError(): Refusal {
  return new Refusal(404, "not_found", "this download has expired; select the files again");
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
