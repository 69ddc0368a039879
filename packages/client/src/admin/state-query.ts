import {
  checkBucketName,
  checkPrefix,
  invalidArgument,
  parseFileName,
  QuorumError,
  requireWholeNumber,
} from "@quorumfs/core";
import {
  ClusterServiceService,
  FileHealth,
  type GetFileSystemStateRequest,
  type GetFileSystemStateResponse,
  type StateFilter,
} from "@quorumfs/proto";
import { type ControlPlane, isUnanswered, noSuperNodeError } from "../cluster/control-plane.js";
import type { FileState, StateQuery, StateSummary } from "../model/file-state.js";
import { toCallOptions } from "../operation/call-options.js";
import type { StateOptions } from "../options.js";
import { filesOf } from "../model/file-state.js";
import { toStateSummary } from "../model/file-state.js";

// A million files take seconds; a stream that takes longer than this is considered hung.
const timeoutMsDefault = 10 * 60_000;
const attemptsMax = 2;

/** Implements `QuorumFs.state`. @throws QuorumError `invalid_argument` */
export function stateQuery(control: ControlPlane, options: StateOptions): StateQuery {
  return new RunningQuery(control, options);
}

class RunningQuery implements StateQuery {
  readonly #control: ControlPlane;
  readonly #options: StateOptions;
  readonly #request: GetFileSystemStateRequest;
  #summary: StateSummary | undefined;
  #isTruncated = false;
  #lastFile: FileState | undefined;
  #filesSoFar = 0;

  constructor(control: ControlPlane, options: StateOptions) {
    this.#control = control;
    this.#options = options;
    this.#request = requestOf(options);
  }

  get summary(): StateSummary | undefined {
    return this.#summary;
  }

  get next(): string | undefined {
    return this.#isTruncated ? this.#lastFile?.name : undefined;
  }

  get filesSoFar(): number {
    return this.#filesSoFar;
  }

  async totals(): Promise<StateSummary> {
    for await (const _file of this);
    if (this.#summary) return this.#summary;
    throw new QuorumError({ code: "internal", message: "the SuperNode's response ended without the totals" });
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<FileState, void, undefined> {
    try {
      for await (const { page, progress, summary } of this.#messages()) {
        if (progress) this.#filesSoFar = progress.files;
        if (page) {
          this.#filesSoFar += page.files?.count ?? 0;
          for (const file of filesOf(page)) {
            this.#lastFile = file;
            yield file;
          }
        }
        if (!summary) continue;
        this.#filesSoFar = summary.files;
        this.#isTruncated = summary.truncated;
        this.#summary = toStateSummary(summary);
      }
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      throw error.code === "unavailable" && error.details.mayHaveRun === false
        ? noSuperNodeError([this.#control.channel.address], error)
        : error;
    }
  }

  /** Retries on the next leader if no file has been yielded yet. Otherwise the caller can resume with `after`. */
  async *#messages(): AsyncGenerator<GetFileSystemStateResponse> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        yield* this.#openStream();
        return;
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        // The query was sent and then broke off, and another SuperNode may take over.
        const wasInterrupted =
          isUnanswered(error) && error.details.mayHaveRun !== false && this.#control.channel.isGroup;
        if (!wasInterrupted || this.#lastFile || attempt === attemptsMax) throw error;
      }
    }
  }

  #openStream(): AsyncIterable<GetFileSystemStateResponse> {
    const { channel } = this.#control;
    const { node, timeoutMs = timeoutMsDefault } = this.#options;
    const call = toCallOptions({ ...this.#options, timeoutMs });
    if (node === undefined) return channel.serverStream(ClusterServiceService.getFileSystemState, this.#request, call);
    return channel.serverStream(ClusterServiceService.listFilesOnNode, { ...this.#request, nodeId: node }, call);
  }
}

function requestOf(options: StateOptions): GetFileSystemStateRequest {
  const { after, limit, totalsOnly = false } = options;
  const startAfter = after === undefined ? undefined : parseFileName(after);
  if (limit !== undefined) requireWholeNumber("limit", limit);
  if (limit !== undefined && totalsOnly) throw invalidArgument("limit cannot be used with totalsOnly");
  return {
    filter: filterOf(options),
    afterBucket: startAfter?.bucket ?? "",
    afterPath: startAfter?.path ?? "",
    limit: limit ?? 0,
    totalsOnly,
    columns: true,
  };
}

/** The filter's `node` is the option `assignedTo`. The option `node` is only checked here; `#openStream` sends it. */
function filterOf({
  bucket,
  internal = false,
  prefix,
  sizeMin,
  sizeMax,
  health,
  node,
  assignedTo,
}: StateOptions): StateFilter {
  requireWholeNumber("sizeMin", sizeMin ?? 0, { min: 0 });
  requireWholeNumber("sizeMax", sizeMax ?? 0, { min: 0 });
  checkNode("node", node);
  checkNode("assignedTo", assignedTo);
  return {
    bucket: bucket === undefined ? "" : checkBucketName(bucket),
    prefix: checkPrefix(prefix ?? ""),
    sizeMin: sizeMin ?? 0,
    sizeMax,
    health: healthOf(health),
    node: assignedTo ?? 0,
    internal,
  };
}

function healthOf(health: StateOptions["health"]): FileHealth {
  switch (health) {
    case undefined:
      return FileHealth.FILE_HEALTH_UNSPECIFIED;
    case "complete":
      return FileHealth.FILE_HEALTH_COMPLETE;
    case "under_replicated":
      return FileHealth.FILE_HEALTH_UNDER_REPLICATED;
    default:
      throw invalidArgument(`health must be complete or under_replicated, got ${JSON.stringify(health)}`);
  }
}

function checkNode(name: string, node: number | undefined): void {
  if (node === undefined || (Number.isInteger(node) && node > 0 && node < 2 ** 32)) return;
  throw invalidArgument(`${name} must be the id of a DataNode, got ${node}`);
}
