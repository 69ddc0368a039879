import type { Routes } from "./route.js";

/** The server-sent events that keep a page up to date. The hub keeps the response open and writes them to it. */
export const streamRoutes: Routes = {
  "GET /api/stream": async ({ request, response, viewer }) => {
    if (request.method === "HEAD") response.statusCode = 204;
    else viewer().hub.join(response);
  },
};
