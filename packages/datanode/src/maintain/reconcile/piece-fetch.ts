/** Gets the pieces that this node lacks, or has damaged, from the other holders of their chunks. */
import { chunkBytesMax, type Log, QuorumError, sameShard, Semaphore } from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";
import { lacksPages } from "../../content/files/manifest-pages.js";
import { wasOvertaken } from "../../content/files/needed-chunks.js";
import type { OwnerWalks } from "../../content/files/owner-walks.js";
import type { ChunkAssembler, RestoreOptions } from "../../content/pieces/chunk-assembler.js";
import type { Jobs } from "../../jobs/jobs.js";
import { logFieldsOf } from "../../store/chunks/chunk-damage.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import type { OwedFiles } from "../../store/chunks/tasks/owed-files.js";
import { lacksRoomText } from "../../store/chunks/disk-space.js";
import { ChunkSet } from "../../store/chunks/retention/chunk-set.js";
import type { DataIntegrity } from "../scrub/data-integrity.js";
import type { Finding, SurveyOptions } from "./survey.js";

/** Four chunks of the full size at once, or up to 32 smaller ones. */
const inFlightBytesMax = withinMemoryLimit(4) * chunkBytesMax;
const chunkBytesMin = inFlightBytesMax / 32;

/** `done`: the piece is here, or not needed. `lost`: no running node can deliver it. */
export type FetchResult = "done" | "lost" | { readonly failure: string };

export interface PieceFetchOptions extends SurveyOptions {
  readonly assembler: ChunkAssembler;
  readonly ownerWalks: OwnerWalks;
  readonly owedFiles: OwedFiles;
  readonly jobs: Jobs;
  readonly log: Log;
  readonly integrity: Pick<DataIntegrity, "damagedPiecesOf" | "onChunkMended">;
}

export class PieceFetch {
  /** The bytes fetched for partitions that this node has joined. */
  joinedBytes = 0;
  readonly #options: PieceFetchOptions;
  readonly #inFlight = new Semaphore({ unitsMax: inFlightBytesMax });

  constructor(options: PieceFetchOptions) {
    this.#options = options;
  }

  /** Fetches what the findings lack of one file. Never throws. @returns the result of each */
  async fetch(owner: FileOwner, findings: readonly Finding[], signal: AbortSignal): Promise<readonly FetchResult[]> {
    const { ownerWalks, owedFiles } = this.#options;
    try {
      // A takeover also copies uploads that no version names yet.
      const isListed = ({ task, isLost }: Finding) => task.state.causes.has("listed") && !isLost;
      // The node that has the chunk may have missed that the file was replaced. Constant purges hide that, though.
      const ranges = findings.every(isListed)
        ? "unread"
        : await ownerWalks.check(owner, signal).catch((thrown: unknown) => {
            if (wasOvertaken(thrown)) return "unread" as const;
            throw thrown;
          });
      if (!ranges) return findings.map(() => "lost");
      const named = ranges === "unread" ? undefined : new ChunkSet(ranges);
      const isWanted = (finding: Finding, { upload, index } = finding.task.chunk) =>
        isListed(finding) || !named || named.has(upload, index);
      const results = await Promise.all(
        findings.map(async (finding) => (isWanted(finding) ? this.#fetchOne(finding, signal) : "done")),
      );
      // A KEEP leaves no trace on a node that is no replica and has no piece, so a new shard needs another one.
      if (findings.some(({ lack }, at) => results[at] === "done" && (lack?.shard !== undefined || !named)))
        await owedFiles.owe([owner], "check", { isRoutine: !named });
      return results;
    } catch (thrown) {
      const failure = `cannot read a file whose chunks are missing: ${QuorumError.from(thrown).message}`;
      return findings.map(() => (lacksPages(thrown) ? "lost" : { failure }));
    }
  }

  /** Replaces the damaged pieces of a chunk, and reads them back. @throws QuorumError if one is still damaged */
  async mend({ task, local, content }: Finding, signal: AbortSignal): Promise<void> {
    const { chunks, integrity } = this.#options;
    const unreadable = local.filter((piece) => !piece.content).map(({ key }) => key);
    const others = integrity
      .damagedPiecesOf(task.chunk)
      .filter(({ shard }) => !unreadable.some((key) => sameShard(key.shard, shard)));
    for (const key of [...unreadable, ...others]) {
      const state = await this.#withMemory(content?.size, async () => {
        // The piece can be intact without a fetch if a repeated upload has rewritten it.
        const before = await chunks.verify(key);
        if (before !== "damaged") return before;
        const expected = chunks.pieces.recorded(key);
        await this.#restore(key, { expected, into: (found) => chunks.replace(key, found, signal), signal });
        return chunks.verify(key);
      });
      if (state === "damaged") throw new QuorumError({ code: "corrupt", message: "its new copy is damaged too" });
      await integrity.onChunkMended(key, state === "intact" ? "repaired" : "gone");
    }
  }

  async #fetchOne(finding: Finding, signal: AbortSignal): Promise<FetchResult> {
    const { task, view, lack, reported, content, step, isLost } = finding;
    const { chunks, log } = this.#options;
    if (!lack) return "done";
    if (isLost) return "lost";
    const key = { ...task.chunk, shard: lack.shard };
    const sources = reported.filter(({ shard }) => sameShard(shard, lack.shard));
    const source = sources.find(({ kept }) => kept) ?? sources[0];
    // Computing the shard again would take k times the traffic.
    if (source?.shard && source.kept) return { failure: `${view.nameOf(source.node)} has yet to hand over a shard` };
    try {
      // The disk may be full of the very chunks that it is asked for.
      if (chunks.room.lacksRoomFor((content?.size ?? chunkBytesMax) / (lack.shard?.data ?? 1)))
        return content && (await chunks.adopt(key, content)) ? "done" : { failure: lacksRoomText };
      const known = reported.toSorted((a, b) => Number(b.kept) - Number(a.kept));
      await this.#withMemory(content?.size, () =>
        this.#restore(key, {
          into: (found) => chunks.begin(key, found, signal),
          known,
          expected: source && content,
          signal,
        }),
      );
      if (task.state.causes.has("listed")) this.joinedBytes += content?.size ?? 0;
      log.debug("chunk.fetched", logFieldsOf(key));
      return "done";
    } catch (thrown) {
      const { code, message: reason } = QuorumError.from(thrown);
      log.debug("chunk.fetch-failed", { ...logFieldsOf(key), code, reason });
      // `not_found`: all nodes have answered now, also those that the survey has missed.
      return code === "not_found" && step.spare === -1 ? "lost" : { failure: `cannot fetch a chunk: ${reason}` };
    }
  }

  #restore(key: ChunkKey, options: RestoreOptions): Promise<void> {
    const { assembler, jobs } = this.#options;
    const into = async (content: ChunkContent) => {
      await jobs.get("chunks").spend(content.size, options.signal);
      return options.into(content);
    };
    return assembler.restore(key, { ...options, into });
  }

  async #withMemory<Result>(bytes = chunkBytesMax, work: () => Promise<Result>): Promise<Result> {
    const release = await this.#inFlight.acquire(Math.min(Math.max(bytes, chunkBytesMin), inFlightBytesMax));
    return work().finally(release);
  }
}
