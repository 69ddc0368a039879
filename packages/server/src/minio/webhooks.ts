/** `MINIO_NOTIFY_WEBHOOK_*`: the server does for each target what `quorumfs notify serve` does. */
import type { QuorumFs } from "@quorumfs/client";
import type { NotifierProgress } from "@quorumfs/connectors";
import { checkTargetName, type Clock, invalidArgument, type Log, noop, pause, QuorumError } from "@quorumfs/core";
import { doubledFile, installedVersion } from "@quorumfs/platform";
import { Secret } from "@quorumfs/service/settings";
import { readFrom } from "./origins.js";
import { isOff, type Variables } from "./variables.js";

export interface WebhookTarget {
  /** As in `arn:minio:sqs::NAME:webhook`. */
  readonly name: string;
  /** A URL often has a secret in it. */
  readonly url: Secret;
  readonly token: Secret | undefined;
}

const timeoutMs = 30_000;
const retryMs = 10_000;

/** @throws QuorumError `invalid_argument` */
export function webhookTargetsOf(variables: Variables): readonly WebhookTarget[] {
  return variables.names.flatMap((variable) => {
    const [, id] = /^NOTIFY_WEBHOOK_ENABLE(_.+|)$/.exec(variable) ?? [];
    if (id === undefined || isOff(variables.take(variable))) return [];
    const [url = "", token] = ["ENDPOINT", "AUTH_TOKEN"].map((name) => variables.take(`NOTIFY_WEBHOOK_${name}${id}`));
    if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) {
      throw invalidArgument(`MINIO_NOTIFY_WEBHOOK_ENDPOINT${id} must be an http:// or https:// URL`);
    }
    const name = id.slice(1) || "_";
    readFrom(`MINIO_${variable}`, () => checkTargetName(name));
    return { name, url: new Secret(new URL(url).href), token: token === undefined ? undefined : new Secret(token) };
  });
}

export interface DeliveryOptions {
  readonly cluster: QuorumFs;
  /** Keeps how far each bucket's events have been delivered. */
  readonly cursorFile: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** Runs until the signal is aborted. Failures are logged, and the delivery resumes from its cursors. */
export async function deliverEvents(target: WebhookTarget, options: DeliveryOptions): Promise<void> {
  const { cluster, clock, log } = options;
  const problem = ({ message }: QuorumError) =>
    log.warn("server.webhook-failed", { target: target.name, reason: message });
  const reporter = {
    note: (text: string) => log.info("server.webhook", { target: target.name, text }),
    detail: noop,
    problem,
  };
  const file = doubledFile(options.cursorFile, { log });
  const save = (buckets: NotifierProgress) => file.write(JSON.stringify({ target: target.name, buckets }));
  for (; !options.signal.aborted; await pause(clock, retryMs, options.signal)) {
    const failed = new AbortController();
    const shared = { clock, reporter, signal: AbortSignal.any([options.signal, failed.signal]) };
    try {
      // Loaded on demand, so that its libraries do not slow down the start of other servers.
      const { Notifier, Webhook } = await import("@quorumfs/connectors");
      const webhook = new Webhook({
        ...shared,
        url: target.url.reveal(),
        format: "minio",
        token: target.token?.reveal(),
        secret: undefined,
        recordsMax: 1,
        retryForMs: Infinity,
        timeoutMs,
        userAgent: `quorumfs/${installedVersion()}`,
      });
      const { buckets = {} } = JSON.parse((await file.read()) ?? "{}") as { readonly buckets?: NotifierProgress };
      await new Notifier({ ...shared, cluster, target: target.name, webhook, progress: buckets, save }).run();
    } catch (thrown) {
      problem(QuorumError.from(thrown));
    }
    failed.abort();
  }
}
