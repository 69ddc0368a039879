/**
 * Hands the audit logs of a leaving node to one that stays. Once the node votes on nothing, it refuses audited
 * operations, closes its log, reports the last head, and sends the files. The SuperNode lets it leave only then.
 */
import {
  type CancelSignal,
  type Channel,
  type Clock,
  holdersOf,
  type Log,
  QuorumError,
  unavailable,
} from "@quorumfs/core";
import { type AuditHandover, type AuditHead, AuditServiceService, type HandOverAuditLogRequest } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Peers } from "../../cluster/peers.js";
import { Worker } from "../../jobs/worker.js";
import type { AuditHeads } from "../../observe/audit/audit-heads.js";
import type { AuditLog } from "../../observe/audit/audit-log.js";
import type { InheritedLogs } from "../../observe/audit/inherited-logs.js";
import { headAt, type StoredLog } from "../../observe/audit/stored-log.js";
import type { FileAudit } from "./file-audit.js";

const fragmentTimeoutMs = 30_000;

export interface HandoverOptions {
  readonly audit: AuditLog;
  readonly inherited: InheritedLogs;
  readonly heads: Pick<AuditHeads, "report">;
  readonly fileAudit: Pick<FileAudit, "isIdle" | "close">;
  readonly node: () => number;
  readonly store: ClusterStore;
  readonly peers: Pick<Peers, "find">;
  readonly clock: Clock;
  readonly log: Log;
}

export class Handover {
  readonly #options: HandoverOptions;
  readonly #worker: Worker;
  #unsubscribe: (() => void) | undefined;
  #isLogClosed = false;
  #isDone = false;
  #obstacle = "";

  constructor(options: HandoverOptions) {
    const { clock, log } = (this.#options = options);
    const onFailure = (reason: string) => void (this.#obstacle = reason);
    this.#worker = new Worker({ name: "audit-handover", work: (signal) => this.#work(signal), onFailure, clock, log });
  }

  get status(): AuditHandover {
    const { audit, inherited } = this.#options;
    const hasEntries = audit.position !== undefined || !audit.isWritten || inherited.all.length > 0;
    return { isOwed: hasEntries && !this.#isDone, obstacle: this.#obstacle };
  }

  start(): void {
    this.#unsubscribe = this.#options.store.onInstalled(() => this.#worker.wake());
    this.#worker.start();
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#unsubscribe?.();
    return this.#worker.close();
  }

  async #work(signal: CancelSignal): Promise<boolean> {
    const { audit, inherited, heads, fileAudit, node, store, log } = this.#options;
    const { view } = store;
    const self = [...view.nodes.values()].find(({ id }) => id === node());
    if (!self) return true;
    audit.isLeaving = self.isLeaving && !holdersOf(view.layout).has(self.id);
    if (!audit.isLeaving) {
      this.#reopen();
      // The writer of an inherited log may just have left.
      return inherited.all.length === 0 || heads.report();
    }
    if (!fileAudit.isIdle) return false;
    if (!this.status.isOwed) return true;
    if (!this.#isLogClosed) {
      fileAudit.close();
      await audit.close();
      this.#isLogClosed = audit.isWritten;
    }
    if (!this.#isLogClosed) {
      audit.reopen();
      throw unavailable("its newest entries are not written yet");
    }
    if (!(await heads.report())) throw unavailable("the SuperNode has not recorded the log's end");
    const heir = await this.#sendAll(signal);
    this.#isDone = true;
    this.#obstacle = "";
    log.info("audit.handed-over", { to: heir });
    return true;
  }

  #reopen(): void {
    if (this.#isLogClosed) this.#options.audit.reopen();
    this.#isLogClosed = this.#isDone = false;
    this.#obstacle = "";
  }

  /** Tries one node after the other. @returns the one that has taken all logs */
  async #sendAll(signal: CancelSignal): Promise<number> {
    const { audit, inherited, node, store, peers, clock } = this.#options;
    const logs = [
      ...(audit.position ? [{ log: audit, head: headAt(node(), audit.position), untilMs: clock.wallMs() }] : []),
      ...inherited.all.map((log) => ({ log, head: headAt(log.node, log.position), untilMs: log.untilMs })),
    ];
    // A node without partitions may be stopped at any time.
    const holders = holdersOf(store.view.layout);
    const heirs = [...store.view.nodes.values()].filter(
      ({ id, state, isLeaving, isLost }) => holders.has(id) && state === "up" && !isLeaving && !isLost,
    );
    let reason = "no DataNode that stays is up";
    // Nodes that leave together begin with different heirs.
    const first = node() % Math.max(1, heirs.length);
    for (const { id } of [...heirs.slice(first), ...heirs.slice(0, first)]) {
      const peer = peers.find(id);
      if (!peer) continue;
      try {
        for (const log of logs) await send(peer.bulk, log, signal);
        return id;
      } catch (thrown) {
        if (signal.aborted) throw thrown;
        reason = `${store.view.nameOf(id)}: ${QuorumError.from(thrown).message}`;
      }
    }
    throw unavailable(reason);
  }
}

async function send(
  channel: Channel,
  { log, head, untilMs }: { readonly log: StoredLog; readonly head: AuditHead; readonly untilMs: number },
  signal: CancelSignal,
): Promise<void> {
  const sendPart = (part: HandOverAuditLogRequest["part"]) =>
    channel.unary(AuditServiceService.handOverAuditLog, { head, part }, { timeoutMs: fragmentTimeoutMs, signal });
  let [file, offset, bytes] = ["", 0, 0];
  for await (const { file: newFile, content } of log.read()) {
    if (newFile !== "") [file, offset] = [newFile, 0];
    await sendPart({ $case: "piece", value: { file, offset, content } });
    offset += content.length;
    bytes += content.length;
  }
  await sendPart({ $case: "end", value: { bytes, untilMs, key: log.key ?? new Uint8Array(0) } });
}
