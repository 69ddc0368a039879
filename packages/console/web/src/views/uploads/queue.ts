/**
 * The upload queue. Uploads continue while another view is open.
 *
 * A file is first sent on the condition that its name is free, so the cluster decides whether it would replace
 * something. If so, that file waits for the user's decision while the others continue. There can be many thousands of
 * uploads, so they are plain objects, and views are notified only a few times a second.
 */
import { signal } from "alien-signals";
import { api, describeError, type FileName, RequestError, uploadFile } from "../../api.js";

/** A browser opens six connections to a host. The stream and the open view need the other two. */
const uploadsAtOnce = 4;
const publishEveryMs = 200;
/**
 * A browser sends the whole body before it reads the answer, so a larger file first checks whether its name is free.
 */
const precheckBytes = 1024 * 1024;
const busyRetry = { attemptsMax: 5, pauseMs: 1_000 };

/** `exists`: the name is taken, and the upload waits for the user's decision. */
export type UploadState = "waiting" | "sending" | "exists" | "stored" | "skipped" | "failed" | "cancelled";
type Decision = "replace" | "skip";

export interface Upload {
  readonly id: number;
  readonly file: FileName;
  readonly content: File;
  state: UploadState;
  sentBytes: number;
  message: string;
  decision?: Decision;
  abort?: AbortController;
}

export const uploads = signal<readonly Upload[]>([]);
/** Totals since the page was loaded; they only increase. */
export const totals = signal({ stored: 0, sentBytes: 0 });

let allUploads: readonly Upload[] = [];
const waiting = new Set<Upload>();
const counts = { added: 0, sending: 0, stored: 0, sentBytes: 0 };
let publishTimer: number | undefined;

export function addUploads(files: readonly Pick<Upload, "file" | "content">[]): void {
  const added = files.map((file): Upload => ({
    ...file,
    id: counts.added++,
    state: "waiting",
    sentBytes: 0,
    message: "",
  }));
  // Progress starts from zero again, unless earlier uploads are still in progress.
  allUploads = [
    ...(allUploads.some(isUnfinished) ? allUploads : allUploads.filter(({ state }) => state === "failed")),
    ...added,
  ];
  enqueue(added);
}

/** Whether closing the page would lose the upload. */
export function isUnfinished({ state }: Upload): boolean {
  return state === "waiting" || state === "sending" || state === "exists";
}

export function isFolder({ file }: Upload): boolean {
  return file.path.endsWith("/");
}

export function canRetry({ state }: Upload): boolean {
  return state === "failed" || state === "cancelled";
}

export function retryUploads(selection = allUploads): void {
  enqueue(selection.filter(canRetry));
}

export function cancelUploads(selection = allUploads): void {
  for (const upload of selection.filter(isUnfinished)) {
    waiting.delete(upload);
    if (upload.state === "sending") upload.abort?.abort();
    else upload.state = "cancelled";
  }
  publish();
}

/** Replaces or skips files that already exist. The decision also applies to later conflicts within `selection`. */
export function resolveConflicts(decision: Decision, selection = allUploads): void {
  for (const upload of selection.filter(isUnfinished)) {
    upload.decision ??= decision;
    if (upload.state === "exists" && decision === "skip") upload.state = "skipped";
  }
  enqueue(selection.filter(({ state }) => state === "exists"));
}

export function clearEndedUploads(): void {
  allUploads = allUploads.filter(isUnfinished);
  publish();
}

function enqueue(added: readonly Upload[]): void {
  for (const upload of added) {
    upload.state = "waiting";
    upload.message = "";
    waiting.add(upload);
  }
  startWaiting();
  publish();
}

function startWaiting(): void {
  for (const upload of waiting) {
    if (counts.sending >= uploadsAtOnce) return;
    waiting.delete(upload);
    void run(upload);
  }
}

async function run(upload: Upload): Promise<void> {
  const abort = new AbortController();
  upload.abort = abort;
  upload.state = "sending";
  counts.sending += 1;
  try {
    upload.state = await store(upload, abort.signal);
    if (upload.state === "stored") counts.stored += 1;
  } catch (error) {
    const { aborted } = abort.signal;
    const wasAnswered = error instanceof RequestError && error.status !== 0;
    const isOutcomeUnknown = !wasAnswered && upload.sentBytes >= upload.content.size;
    upload.state = aborted ? "cancelled" : "failed";
    upload.message = [
      !aborted && describeError(error),
      isOutcomeUnknown && "it was sent in full and may have been stored",
    ]
      .filter(Boolean)
      .join("; ");
  }
  counts.sending -= 1;
  startWaiting();
  publishSoon();
}

async function store(upload: Upload, abort: AbortSignal): Promise<UploadState> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      // An empty folder that exists already is no conflict.
      if ((await send(upload, abort)) || isFolder(upload)) return "stored";
      if (upload.decision !== "replace") return upload.decision === "skip" ? "skipped" : "exists";
    } catch (error) {
      if (!hasStatus(error, 429) || attempt >= busyRetry.attemptsMax) throw error;
      await new Promise((resolve) => setTimeout(resolve, attempt * busyRetry.pauseMs));
    }
  }
}

/** @returns false if the name is taken */
async function send(upload: Upload, abort: AbortSignal): Promise<boolean> {
  const { file, content } = upload;
  const ifAbsent = upload.decision !== "replace" || isFolder(upload);
  upload.sentBytes = 0;
  if (ifAbsent && content.size > precheckBytes && (await api.stat(file, abort).catch(() => undefined))) return false;
  const onProgress = (sentBytes: number): void => {
    counts.sentBytes += sentBytes - upload.sentBytes;
    upload.sentBytes = sentBytes;
    publishSoon();
  };
  try {
    await uploadFile({ file, content, ifAbsent, signal: abort, onProgress });
    return true;
  } catch (error) {
    if (ifAbsent && hasStatus(error, 412)) return false;
    throw error;
  }
}

function hasStatus(error: unknown, status: number): boolean {
  return error instanceof RequestError && error.status === status;
}

function publishSoon(): void {
  publishTimer ??= setTimeout(publish, publishEveryMs);
}

function publish(): void {
  clearTimeout(publishTimer);
  publishTimer = undefined;
  totals({ ...counts });
  uploads([...allUploads]);
}
