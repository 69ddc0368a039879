import type { Request } from "../0.1.0/routes.js";

const statement = { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::files/*" };
export const policy = JSON.stringify({ Version: "2012-10-17", Statement: [statement] });

/** The routes that this release has added to the console. */
export const requests: readonly Request[] = [
  ["PUT /api/access/policy", {}, { name: "page", policy }],
  ["PUT /api/access/group", {}, { name: "page", rules: [{ rights: ["list"], bucket: "files" }], policies: ["page"] }],
  ["GET /api/access"],
  ["POST /api/access/check", {}, { who: "group/page", action: "GetObject", resource: "files/a" }],
  ["GET /api/access/reach?bucket=files"],
  ["DELETE /api/access/group?name=page"],
  ["DELETE /api/access/policy?name=page"],
  ["GET /api/clients"],
  ["GET /api/stored"],
  ["GET /api/jobs"],
  ["PUT /api/jobs/rate", {}, {}],
  // Refused for its body, which shows only that the route exists.
  ["POST /api/access/revoke", {}, { unknown: 1 }],
];
