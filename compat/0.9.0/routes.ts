/** Requests to each route of the console, in order. `routes.json` and `sites-routes.json` say how they were answered. */

/** Method and path, headers, and the body, which is text or becomes JSON. */
export type Request = readonly [route: string, headers?: Readonly<Record<string, string>>, body?: string | object];

const page = "/api/files/content?bucket=files&path=page.txt";
const file = "bucket=pages&path=a";
const statement = { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::files/*" };
export const policy = JSON.stringify({ Version: "2012-10-17", Statement: [statement] });

export const requests: readonly Request[] = [
  ["GET /"],
  ["GET /healthz"],
  ["GET /metrics/targets"],
  ["GET /api/about"],
  ["POST /api/login", {}, { token: "" }],
  ["POST /api/logout"],
  ["GET /api/stream"],
  ["GET /api/cluster"],
  ["GET /api/layout"],
  ["POST /api/buckets", {}, { name: "console", readQuorum: 2, writeQuorum: 2, durability: "fsync" }],
  ["GET /api/buckets"],
  ["DELETE /api/buckets?bucket=console"],
  [`PUT ${page}`, { "If-None-Match": "*" }, "Hello from a browser"],
  [`PUT ${page}`, {}, "Hello again"],
  [`PUT ${page}`, { "If-Match": '"999"' }, "Hello, too late"],
  [`GET ${page}`],
  [`GET ${page}`, { Range: "bytes=0-4" }],
  ["GET /api/files?bucket=files&prefix=p&after=a&limit=5&delimiter=/"],
  ["GET /api/files/stat?bucket=files&path=page.txt"],
  ["GET /api/files/explain?bucket=files&path=page.txt"],
  ["GET /api/events?before=1000&kinds=node.joined&severity=info&node=1&limit=5"],
  [`DELETE ${page}`, { "If-Match": '"999"' }],
  [`DELETE ${page}`],
  ["GET /api/files/content?bucket=files&path=nothing.txt"],
  [
    "POST /api/workload",
    {},
    {
      ...{ mode: "balanced", operations: 100_000, durationSeconds: 60, ratePerSecond: 10, concurrency: 2, files: 2 },
      ...{ size: "1KiB", distribution: "uniform", bucket: "files", verify: false },
    },
  ],
  ["GET /api/workload"],
  ["DELETE /api/workload"],
  ["POST /api/layout/plan", {}, { nodes: [1], role: "active" }],
  ["POST /api/layout/change", {}, { nodes: [1], role: "active", baseLayout: 999 }],
  ["DELETE /api/layout/change"],
  ["POST /api/join"],
  ["POST /api/doctor", {}, { disks: false }],
  ["POST /api/files/delete", {}, { bucket: "files", files: [{ path: "nothing.txt", version: 999 }] }],
  ["POST /api/files/archive", {}, { bucket: "files", prefix: "", names: ["nothing.txt"] }],
  ["GET /api/files/archive?id=none"],
  ["POST /api/buckets", {}, { name: "pages", versioned: true }],
  ["POST /api/bucket/audit?bucket=pages", {}, { audit: "writes" }],
  [`PUT /api/files/content?${file}`, {}, "Hello"],
  ["GET /api/buckets/summaries"],
  ["GET /api/bucket?bucket=pages"],
  ["GET /api/bucket/usage?bucket=pages"],
  ["GET /api/bucket/folders?bucket=pages"],
  [`GET /api/files/versions?${file}`],
  ["GET /api/audit?bucket=pages&limit=1"],
  ["POST /api/bucket/store-plan?bucket=pages", {}, { scheme: "2+1" }],
  ["POST /api/keys", {}, { name: "page", rules: [{ rights: ["read"], bucket: "pages" }] }],
  ["POST /api/keys/change", {}, { name: "page", validMs: 3_600_000 }],
  ["POST /api/keys/rotate", {}, { name: "page", graceMs: 0 }],
  ["POST /api/keys/enabled", {}, { name: "page", enabled: false }],
  ["GET /api/keys"],
  ["DELETE /api/keys?name=page"],
  // Refused for their bodies, which shows only that the routes exist.
  ...["settings", "store", "lifecycle-preview"].map((name): Request => [
    `POST /api/bucket/${name}?bucket=pages`,
    {},
    { unknown: 1 },
  ]),
  ...["metadata", "share", "restore", "move"].map((name): Request => [
    `POST /api/files/${name}?${file}`,
    {},
    { unknown: 1 },
  ]),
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
  ["GET /api/access/unconfirmed"],
  ["GET /api/files/archive/status?id=none"],
  // Refused for its body too.
  ["POST /api/files/null-versions", {}, { unknown: 1 }],
];

const photo = "bucket=photos&path=notes.txt";
const snapshot = "bucket=pages&name=page";

/** An operator sends these to the main machine in `0.4.0/sites`. */
export const snapshotRequests: readonly Request[] = [
  ["POST /api/snapshots?bucket=pages", {}, { name: "page" }],
  ["PUT /api/files/content?bucket=pages&path=added", {}, "Hello"],
  ["GET /api/snapshots?bucket=photos"],
  ["GET /api/snapshots/space?bucket=photos"],
  [`GET /api/snapshots/diff?${snapshot}`],
  [`POST /api/snapshots/restore?${snapshot}`, {}, { prefix: "" }],
  [`POST /api/snapshots/lock?${snapshot}`, {}, { untilMs: Date.UTC(2100, 0) }],
  ["DELETE /api/snapshots?bucket=pages&name=undo1-page"],
  ["GET /api/files?bucket=photos&past=versions"],
  [`GET /api/files/preview?${photo}`],
  ["POST /api/access/group/enabled", {}, { name: "staff", enabled: true }],
  ["GET /api/login/roles"],
  // Refused for their bodies, which shows only that the routes exist.
  ["POST /api/files/purge", {}, { unknown: 1 }],
  ["POST /api/login/begin", {}, { unknown: 1 }],
  [`POST /api/files/legal-hold?${photo}`, {}, { unknown: 1 }],
];

/** A user sends these there for itself. */
export const accountRequests: readonly Request[] = [
  ["POST /api/account/keys", {}, { label: "laptop" }],
  ["GET /api/account"],
  ["DELETE /api/account/keys?accessKey=none"],
  ["POST /api/account/password", {}, { current: "ann-password", password: "another-password" }],
];
