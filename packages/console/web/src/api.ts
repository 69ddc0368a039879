/**
 * Requests to the console's server. Responses are trusted to match `../../src/api/`, since page and server are
 * released together.
 */
import { signal } from "alien-signals";
import type {
  About,
  AccessDocuments,
  AccountView,
  ApiError,
  ArchiveRequest,
  ArchiveStatus,
  ArchiveTicket,
  AuditPage,
  BucketDetails,
  BucketList,
  BucketSummary,
  BucketView,
  BulkReport,
  CheckAnswer,
  CheckRequest,
  ClientsView,
  ClusterView,
  CreateBucketRequest,
  DeleteReport,
  DeleteRequest,
  DoctorReport,
  EventPage,
  Explanation,
  FilePage,
  FileStat,
  FolderSizes,
  GroupRequest,
  JobsView,
  SpaceView,
  JoinView,
  KeyList,
  KeyLoginRequest,
  KeyRequest,
  KeySecret,
  LayoutRequest,
  LifecyclePreview,
  LifecycleRule,
  LoginRequest,
  MetadataRequest,
  MoveRequest,
  NullVersionReport,
  NullVersionRequest,
  OwnAccountRequest,
  PasswordRequest,
  PastView,
  PlanView,
  PolicyView,
  ReachView,
  RestoreRequest,
  RevokeReport,
  RevokeRequest,
  SettingsRequest,
  ShareRequest,
  ShareView,
  SignOnRequest,
  SignOnRoles,
  SignOnStart,
  SnapshotDiff,
  SnapshotList,
  SnapshotRestoreView,
  SnapshotSpace,
  SnapshotView,
  StoredView,
  StorePlanView,
  StoreRequest,
  StoredFile,
  UnconfirmedView,
  UsageView,
  VersionPage,
  WorkloadRequest,
  WorkloadRun,
} from "../../src/api/index.js";

/** True while the server requires a token or an access key; the login form is shown meanwhile. */
export const loginNeeded = signal(false);

/** True from the start of a key's logout until the page has been replaced. */
export const isLoggingOut = signal(false);

/** Guards against cross-site request forgery: forms and other sites' pages cannot send this header. */
const consoleHeader = { "X-QuorumFS-Console": "1" };

/** A request failed; the message is for people. */
export class RequestError extends Error {
  /** The HTTP status; 0 if the server did not answer. */
  readonly status: number;
  readonly error: ApiError | undefined;

  constructor(status: number, error: ApiError | undefined) {
    super(error?.message ?? (status === 0 ? "the console server does not answer" : `the server answered ${status}`));
    this.status = status;
    this.error = error;
  }
}

/** An error as a message for people, including each node's reason if known. */
export function describeError(error: unknown): string {
  if (!(error instanceof RequestError)) return error instanceof Error ? error.message : String(error);
  const nodes = error.error?.details.nodes ?? [];
  if (nodes.length === 0) return error.message;
  return `${error.message} (${nodes.map(({ node, reason }) => `node ${node}: ${reason}`).join("; ")})`;
}

/** Whether the same request may succeed later, when the server or the cluster is back. */
export function isTransient(error: unknown): boolean {
  return error instanceof RequestError && [0, 429, 502, 503, 504].includes(error.status);
}

export type SnapshotName = Readonly<Record<"bucket" | "name", string>>;

/** A key, a group or a policy, as the page has shown it. */
type Shown = Readonly<Record<"name" | "revision", string>>;

type Query = Readonly<Record<string, string | number | undefined>>;

export function apiUrl(path: string, query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) if (value !== undefined) parameters.set(name, String(value));
  const text = parameters.toString();
  return text === "" ? `api/${path}` : `api/${path}?${text}`;
}

export const api = {
  about: () => get<About>("about"),
  login: (request: LoginRequest | KeyLoginRequest) => send<undefined>("POST", "login", {}, request),
  signOnRoles: () => get<SignOnRoles>("login/roles"),
  beginSignOn: (request: SignOnRequest) => send<SignOnStart>("POST", "login/begin", {}, request),
  logout: () => send<undefined>("POST", "logout"),
  cluster: () => get<ClusterView>("cluster"),
  stored: (signal: AbortSignal) => get<StoredView>("stored", {}, signal),
  clients: (signal: AbortSignal) => get<ClientsView>("clients", {}, signal),
  buckets: (signal?: AbortSignal) => get<BucketList>("buckets", {}, signal),
  createBucket: (request: CreateBucketRequest) => send<BucketView>("POST", "buckets", {}, request),
  deleteBucket: (bucket: string) => send<undefined>("DELETE", "buckets", { bucket }),
  bucketSummaries: (buckets: readonly string[], signal: AbortSignal) =>
    get<readonly BucketSummary[]>("buckets/summaries", { buckets: buckets.join(",") }, signal),
  bucket: (bucket: string, signal?: AbortSignal) => get<BucketDetails>("bucket", { bucket }, signal),
  bucketUsage: (bucket: string, signal: AbortSignal) => get<readonly UsageView[]>("bucket/usage", { bucket }, signal),
  folderSizes: (bucket: string, prefix: string, signal: AbortSignal) =>
    get<FolderSizes>("bucket/folders", { bucket, prefix }, signal),
  changeSettings: (bucket: string, request: SettingsRequest) =>
    send<undefined>("POST", "bucket/settings", { bucket }, request),
  changeAudit: (bucket: string, audit: BucketView["audit"], revision: string) =>
    send<undefined>("POST", "bucket/audit", { bucket, revision }, { audit }),
  previewLifecycle: (bucket: string, rules: readonly LifecycleRule[], signal: AbortSignal) =>
    send<LifecyclePreview>("POST", "bucket/lifecycle-preview", { bucket }, { rules }, signal),
  planStore: (bucket: string, request: StoreRequest, signal: AbortSignal) =>
    send<StorePlanView>("POST", "bucket/store-plan", { bucket }, request, signal),
  changeStore: (bucket: string, request: StoreRequest, revision: string) =>
    send<undefined>("POST", "bucket/store", { bucket, revision }, request),
  snapshots: (bucket: string, signal: AbortSignal) => get<SnapshotList>("snapshots", { bucket }, signal),
  snapshotSpace: (bucket: string, signal: AbortSignal) =>
    get<readonly SnapshotSpace[]>("snapshots/space", { bucket }, signal),
  snapshotDiff: (query: SnapshotName & { prefix?: string; to?: string }, signal: AbortSignal) =>
    get<SnapshotDiff>("snapshots/diff", query, signal),
  takeSnapshot: (bucket: string, name: string | undefined) =>
    send<SnapshotView>("POST", "snapshots", { bucket }, { name }),
  lockSnapshot: (snapshot: SnapshotName, untilMs: number) =>
    send<SnapshotView>("POST", "snapshots/lock", snapshot, { untilMs }),
  restoreSnapshot: (snapshot: SnapshotName, body: { prefix: string; onlyDeleted: boolean }) =>
    send<SnapshotRestoreView>("POST", "snapshots/restore", snapshot, body),
  deleteSnapshot: (snapshot: SnapshotName) => send<undefined>("DELETE", "snapshots", snapshot),
  keys: (signal: AbortSignal) => get<KeyList>("keys", {}, signal),
  createKey: (request: KeyRequest) => send<KeySecret>("POST", "keys", {}, request),
  changeKey: (request: KeyRequest, revision: string) => send<undefined>("POST", "keys/change", { revision }, request),
  enableKey: ({ name, revision }: Shown, enabled: boolean) =>
    send<undefined>("POST", "keys/enabled", { revision }, { name, enabled }),
  rotateKey: ({ name, revision }: Shown, graceMs: number) =>
    send<KeySecret>("POST", "keys/rotate", { revision }, { name, graceMs }),
  deleteKey: ({ name, revision }: Pick<Shown, "name"> & Partial<Shown>) =>
    send<undefined>("DELETE", "keys", { name, revision }),
  account: (signal: AbortSignal) => get<AccountView>("account", {}, signal),
  createOwnAccount: (request: OwnAccountRequest) => send<KeySecret>("POST", "account/keys", {}, request),
  deleteOwnAccount: (accessKey: string) => send<undefined>("DELETE", "account/keys", { accessKey }),
  changePassword: (request: PasswordRequest) => send<undefined>("POST", "account/password", {}, request),
  accessDocuments: (signal?: AbortSignal) => get<AccessDocuments>("access", {}, signal),
  setPolicy: ({ name, policy, revision }: PolicyView) =>
    send<undefined>("PUT", "access/policy", { revision }, { name, policy }),
  setGroup: (group: GroupRequest, revision: string) => send<undefined>("PUT", "access/group", { revision }, group),
  enableGroup: ({ name, revision }: Shown, enabled: boolean) =>
    send<undefined>("POST", "access/group/enabled", { revision }, { name, enabled }),
  deleteDocument: (kind: "policy" | "group", { name, revision }: Shown) =>
    send<undefined>("DELETE", `access/${kind}`, { name, revision }),
  checkAccess: (request: CheckRequest) => send<CheckAnswer>("POST", "access/check", {}, request),
  reach: (bucket: string, signal: AbortSignal) => get<readonly ReachView[]>("access/reach", { bucket }, signal),
  unconfirmed: (signal: AbortSignal) => get<UnconfirmedView>("access/unconfirmed", {}, signal),
  revokeSessions: (request: RevokeRequest) => send<RevokeReport>("POST", "access/revoke", {}, request),
  audit: (query: Query, signal: AbortSignal) => get<AuditPage>("audit", query, signal),
  files: (
    query: {
      bucket: string;
      prefix?: string;
      after?: string;
      limit?: number;
      delimiter?: string;
      past?: PastView | "versions" | undefined;
      afterVersion?: number | undefined;
    },
    signal?: AbortSignal,
  ) => get<FilePage>("files", query, signal),
  stat: (file: FileName, signal?: AbortSignal) => get<FileStat>("files/stat", file, signal),
  explain: (file: FileName, signal?: AbortSignal) => get<Explanation>("files/explain", file, signal),
  versions: (file: FileName, after: string | undefined, signal: AbortSignal) =>
    get<VersionPage>("files/versions", { ...file, after }, signal),
  changeMetadata: (file: FileName, request: MetadataRequest, revision: string) =>
    send<undefined>("POST", "files/metadata", { ...file, revision }, request),
  setLegalHold: (file: FileName, request: { versionId: string | undefined; legalHold: boolean }) =>
    send<undefined>("POST", "files/legal-hold", file, request),
  previewUrl: (file: FileName) => apiUrl("files/preview", file),
  share: (file: FileName, request: ShareRequest) => send<ShareView>("POST", "files/share", file, request),
  createFolder: (folder: FileName) => send<StoredFile>("PUT", "files/content", folder),
  contentUrl: (file: FileName & { readonly versionId?: string | undefined }) => apiUrl("files/content", file),
  /** Fetches the first bytes of a non-empty file. */
  readFirstBytes: async (file: FileName, bytes: number, signal: AbortSignal) =>
    (
      await fetchOrThrow(apiUrl("files/content", file), { headers: { Range: `bytes=0-${bytes - 1}` }, signal })
    ).arrayBuffer(),
  deleteFiles: (request: DeleteRequest) => send<DeleteReport>("POST", "files/delete", {}, request),
  restoreFiles: (request: RestoreRequest) => send<BulkReport>("POST", "files/restore", {}, request),
  purgeVersions: (request: RestoreRequest, { bypassGovernance }: { bypassGovernance: boolean }) =>
    send<BulkReport>("POST", "files/purge", { bypassGovernance: String(bypassGovernance) }, request),
  nullVersions: (request: NullVersionRequest, signal?: AbortSignal) =>
    send<NullVersionReport>("POST", "files/null-versions", {}, request, signal),
  moveFiles: (request: MoveRequest) => send<BulkReport>("POST", "files/move", {}, request),
  archive: (request: ArchiveRequest) => send<ArchiveTicket>("POST", "files/archive", {}, request),
  archiveUrl: (id: string) => apiUrl("files/archive", { id }),
  archiveStatus: (id: string) => get<ArchiveStatus>("files/archive/status", { id }),
  plan: (request: LayoutRequest) => send<PlanView>("POST", "layout/plan", {}, request),
  changeLayout: (request: LayoutRequest) => send<undefined>("POST", "layout/change", {}, request),
  stopLayoutChange: () => send<undefined>("DELETE", "layout/change"),
  join: () => send<JoinView>("POST", "join"),
  jobs: (signal: AbortSignal) => get<JobsView>("jobs", {}, signal),
  space: (bucket: string | undefined, signal: AbortSignal) => get<SpaceView>("space", { bucket }, signal),
  setJobRate: (bytesPerSecond: number | undefined, revision: string) =>
    send<undefined>("PUT", "jobs/rate", { revision }, { bytesPerSecond }),
  doctor: (disks: boolean) => send<DoctorReport>("POST", "doctor", {}, { disks }),
  events: (query: { before?: number; kinds?: string; severity?: string; limit?: number }, signal?: AbortSignal) =>
    get<EventPage>("events", query, signal),
  startWorkload: (request: WorkloadRequest) => send<WorkloadRun>("POST", "workload", {}, request),
  stopWorkload: () => send<WorkloadRun>("DELETE", "workload"),
};

export type FileName = { readonly bucket: string; readonly path: string };

function get<T>(path: string, query?: Query, signal?: AbortSignal): Promise<T> {
  return request<T>(apiUrl(path, query), signal ? { signal } : {});
}

function send<T>(
  method: "POST" | "PUT" | "DELETE",
  path: string,
  query?: Query,
  body?: unknown,
  signal?: AbortSignal,
): Promise<T> {
  const json = body === undefined ? {} : { "Content-Type": "application/json" };
  return request<T>(apiUrl(path, query), {
    method,
    headers: { ...consoleHeader, ...json },
    ...(signal && { signal }),
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
}

async function request<T>(url: string, init: RequestInit): Promise<T> {
  return parse<T>(await (await fetchOrThrow(url, init)).text());
}

async function fetchOrThrow(url: string, init: RequestInit): Promise<Response> {
  const response = await fetch(url, { ...init, cache: "no-store" }).catch((error: unknown) => {
    if (error instanceof DOMException && error.name === "AbortError") throw error;
    throw new RequestError(0, undefined);
  });
  if (!response.ok) throw toRequestError(response.status, await response.text());
  return response;
}

/** Also sets `loginNeeded` if the server asks for a login. */
function toRequestError(status: number, text: string): RequestError {
  if (status === 401) loginNeeded(true);
  return new RequestError(status, parse<ApiError | undefined>(text));
}

function parse<T>(text: string): T {
  try {
    return JSON.parse(text === "" ? "null" : text) as T;
  } catch {
    // A proxy may answer with its own error page.
    return undefined as T;
  }
}

/**
 * Uploads a file. It uses XMLHttpRequest, the only API that reports upload progress and streams the file from disk.
 *
 * @param options.ifAbsent fail if the file already exists
 */
export function uploadFile(options: {
  file: FileName;
  content: Blob;
  ifAbsent: boolean;
  signal: AbortSignal;
  onProgress: (sentBytes: number) => void;
}): Promise<StoredFile> {
  options.signal.throwIfAborted();
  const transfer = new XMLHttpRequest();
  transfer.open("PUT", api.contentUrl(options.file));
  for (const [name, value] of Object.entries(consoleHeader)) transfer.setRequestHeader(name, value);
  transfer.setRequestHeader("Content-Type", options.content.type || "application/octet-stream");
  if (options.ifAbsent) transfer.setRequestHeader("If-None-Match", "*");
  transfer.upload.addEventListener("progress", (event) => options.onProgress(event.loaded));
  const result = new Promise<StoredFile>((resolve, reject) => {
    transfer.addEventListener("load", () => {
      if (transfer.status < 300) resolve(parse<StoredFile>(transfer.responseText));
      else reject(toRequestError(transfer.status, transfer.responseText));
    });
    transfer.addEventListener("error", () => reject(new RequestError(0, undefined)));
    transfer.addEventListener("abort", () => reject(new DOMException("cancelled", "AbortError")));
  });
  transfer.send(options.content);
  options.signal.addEventListener("abort", () => transfer.abort());
  return result;
}
