import type { IncomingMessage, ServerResponse } from "node:http";
import type { QuorumFs } from "@quorumfs/client";
import type { Clock, Sharer } from "@quorumfs/core";
import type { Query } from "@quorumfs/service/http";
import type { NamedKeys } from "../files/named-keys.js";
import type { Viewer } from "../viewer.js";

/** One API request, with everything that its handler needs. */
export interface RequestContext {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: Query;
  readonly clock: Clock;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
  readonly namedKeys: NamedKeys;
  readonly sharer: Sharer;
  /** The logged-in user. @throws Refusal 401 if nobody is logged in */
  readonly viewer: () => Viewer;
  /** The viewer's own client, with the viewer's rights. @throws QuorumError `unavailable`; Refusal 401 */
  readonly client: () => Promise<QuorumFs>;
}

/**
 * Handles an API request.
 *
 * @returns the JSON body, which is sent with the response's current status; undefined if the handler has already
 *   responded or there is no content
 */
export type Route = (context: RequestContext) => Promise<unknown>;

/** By method and path: `GET /api/about`. */
export type Routes = Readonly<Record<string, Route>>;
