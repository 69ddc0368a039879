import type { FileChange } from "@quorumfs/client";
import type { Webhook, WebhookOptions } from "@quorumfs/connectors";
import { formatBytes, type QuorumError, withPlaintextSize } from "@quorumfs/core";
import { localError, privateFile } from "@quorumfs/platform";
import { readSecret } from "../adapters/read-text.js";
import { command, type Input } from "../command.js";
import type { Context } from "../context.js";
import { Printer } from "../output/printer.js";
import { reporterOf } from "../output/reporter.js";
import { printable, timeText } from "../output/wording.js";
import { scopeOf } from "../transfer/remote-files.js";

// Shorter outages, such as a failover, are not reported.
const outageNoticeMs = 5000;

export const webhookOptions = {
  "webhook-secret-file": {
    type: "string",
    describe: "Sign requests with the secret in this file",
    implies: "webhook",
    requiresArg: true,
  },
  "webhook-token-file": {
    type: "string",
    describe: "Send the token in this file as the header Authorization",
    implies: "webhook",
    requiresArg: true,
  },
  "webhook-format": {
    choices: ["s3", "minio"],
    describe: "The form of the requests; default: s3",
    implies: "webhook",
    requiresArg: true,
  },
  "webhook-batch": {
    type: "number",
    describe: "Records per request at most; default: 1, like S3",
    implies: "webhook",
    requiresArg: true,
  },
} as const;

export const watch = command({
  names: ["watch"],
  operands: "<remote>",
  shape: "BUCKET[/PATH]",
  describe: "Print changes to files as they happen, or send them to a webhook",
  details:
    "PATH is a file or a folder, and PATH* all paths that begin so. " +
    "Each changed file is reported at least once, in its newest state; a webhook gets every version that still exists. The first watch of a bucket turns its change feed on. " +
    "json has one object per line, each with a cursor. Exits with 4 if the cursor has expired.",
  options: {
    since: {
      type: "string",
      describe: "Resume from this cursor; default: from --cursor-file, or now",
      requiresArg: true,
    },
    "cursor-file": { type: "string", describe: "Keep the cursor in this file, and resume from it", requiresArg: true },
    once: { type: "boolean", default: false, describe: "Exit after catching up" },
    webhook: {
      type: "string",
      describe: "Also POST the changes to this URL, as S3 event notifications",
      requiresArg: true,
    },
    ...webhookOptions,
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 watch files/logs/", "Follow a directory"],
    ["$0 watch files --cursor-file job.cursor --once -o jsonl", "What has changed since the last run"],
    ["$0 watch files --cursor-file hook.cursor --webhook https://example.com/hook", "Notify a service"],
  ],
  async run({ operands: [remote = ""], values }, context) {
    const { once, webhook: url } = values;
    const { config, terminal, stopping: signal } = context;
    const retryForMs = once ? config.timeoutMs : Infinity;
    const webhook = url === undefined ? undefined : await openWebhook(context, { ...values, url, retryForMs });
    const file = values["cursor-file"] === undefined ? undefined : cursorFile(values["cursor-file"]);
    const since = values.since ?? (await file?.read());
    // Print JSON as lines, because this output never ends and an array would never be closed.
    const printer = new Printer(terminal, config.output === "json" ? "jsonl" : config.output);
    const rows = printer.rows<FileChange>({ line: lineOf });
    const outage = outageNotices(context);
    const { bucket, prefix, covers } = await scopeOf(context, remote);
    const options = {
      prefix,
      since,
      everyVersion: webhook !== undefined,
      signal,
      onRetry: outage.onFailure,
      ...(once && { follow: false, timeoutMs: config.timeoutMs }),
    };

    let lastCursor: string | undefined;
    try {
      for await (const { changes: listed, cursor } of (await context.cluster()).watch(bucket, options).batches()) {
        const changes = listed.filter(({ path }) => covers(path));
        outage.onSuccess();
        if (lastCursor === undefined && !once) printer.note(`quorumfs: watching ${remote}`);
        await webhook?.deliver(changes);
        for (const change of changes) await rows.add(change.type === "put" ? withPlaintextSize(change) : change);
        await printer.flush();
        if (cursor !== lastCursor) await file?.write(cursor);
        lastCursor = cursor;
      }
    } finally {
      if (!file && lastCursor !== undefined) printer.note(`quorumfs: to resume, add --since ${lastCursor}`);
    }
  },
});

export async function openWebhook(
  { config: { timeoutMs }, version, terminal, clock, printer, stopping: signal }: Context,
  options: Pick<WebhookOptions, "url" | "retryForMs"> & Input<typeof webhookOptions>["values"],
): Promise<Webhook> {
  const { url, retryForMs, "webhook-secret-file": secretFile, "webhook-batch": recordsMax = 1 } = options;
  const secret = secretFile === undefined ? undefined : await readSecret(secretFile, terminal);
  const { "webhook-token-file": tokenFile, "webhook-format": format } = options;
  const token = tokenFile === undefined ? undefined : await readSecret(tokenFile, terminal);
  // Loaded on demand, so that its libraries do not slow down the start of other commands.
  const { Webhook } = await import("@quorumfs/connectors");
  const [userAgent, reporter] = [`quorumfs/${version}`, reporterOf(printer)];
  return new Webhook({
    url,
    secret,
    token,
    format,
    recordsMax,
    retryForMs,
    timeoutMs,
    userAgent,
    clock,
    reporter,
    signal,
  });
}

function lineOf(change: FileChange): string {
  const size = change.type === "put" ? formatBytes(change.size) : "";
  return `${timeText(change.modifiedAt)}  ${change.type.padEnd(6)}  ${size.padStart(10)}  ${printable(change.name)}  (version ${change.version})`;
}

export function cursorFile(path: string) {
  const file = privateFile(path, { isUsers: true });
  const failWith = (verb: string) => (error: unknown) => Promise.reject(localError(`cannot ${verb} ${path}`, error));
  return {
    read: () => file.read().then((text) => text?.trim() || undefined, failWith("read")),
    write: (cursor: string) => file.write(`${cursor}\n`).catch(failWith("write")),
  };
}

/** Prints one notice when an outage has lasted `outageNoticeMs`, and another when it ends. */
function outageNotices({ clock, printer }: Context) {
  // Undefined outside an outage, and Infinity once the notice has been printed.
  let noticeDueMs: number | undefined;
  return {
    onFailure: (error: QuorumError): void => {
      noticeDueMs ??= clock.nowMs() + outageNoticeMs;
      if (clock.nowMs() < noticeDueMs) return;
      noticeDueMs = Infinity;
      printer.note(`quorumfs: ${error.message}; still trying`);
    },
    onSuccess: (): void => {
      if (noticeDueMs === Infinity) printer.note("quorumfs: watching again");
      noticeDueMs = undefined;
    },
  };
}
