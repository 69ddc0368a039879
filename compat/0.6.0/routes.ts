import type { Request } from "../0.1.0/routes.js";

/** The route that this release has added to the console. */
export const requests: readonly Request[] = [["GET /api/access/unconfirmed"]];
