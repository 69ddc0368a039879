import {
  attributesMessageBytesMax,
  type Channel,
  type Clock,
  type ExpectedServer,
  type Network,
  type QuorumError,
  type Random,
} from "@quorumfs/core";
import {
  FileRequest,
  type FileResponse,
  FileServiceService,
  type SessionRequest,
  type SessionResponse,
} from "@quorumfs/proto";
import { type CancelCall, Lane } from "@quorumfs/rpc";
import type { PartitionFloors } from "./partition-floors.js";

type FileLane = Lane<FileRequest, FileResponse, SessionRequest, SessionResponse>;

// A request's overhead besides its content: names, ids, hashes.
const envelopeBytes = 200;
// A frame costs as much as several reads. Once it holds this many, spreading the load matters more than saving another
// frame.
const sharedFrameMax = 32;

export interface NodeLaneOptions {
  readonly peer: string;
  readonly address: string;
  readonly identity: ReadonlyMap<string, string>;
  readonly server?: ExpectedServer | undefined;
  readonly network: Pick<Network, "connect">;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * For each partition, a lower bound on the versions of new files. DataNodes report these, and a mutation that carries
   * one needs no extra attempt to learn it. Shared by the lanes of a client.
   */
  readonly floors: PartitionFloors;
  readonly onChange: (up: boolean) => void;
}

/** The batched request stream (`Lane`) to one DataNode; opened with the first request. */
export class NodeLane {
  readonly #options: NodeLaneOptions;
  #channel: Channel | undefined;
  #lane: FileLane | undefined;

  constructor(options: NodeLaneOptions) {
    this.#options = options;
  }

  /** If false, nothing has been sent on the current connection. */
  get up(): boolean {
    return this.#lane?.up ?? false;
  }

  /**
   * Whether a frame is being batched and has room, so that another read should join it rather than go to another node.
   */
  get isFillingFrame(): boolean {
    const queued = this.#lane?.queued ?? 0;
    return this.up && queued > 0 && queued < sharedFrameMax;
  }

  /** Requests that wait for their answer. */
  get pending(): number {
    return this.#lane?.pending ?? 0;
  }

  call(
    request: FileRequest,
    options: { readonly timeoutMs: number },
    done: (error: QuorumError | undefined, response: FileResponse | undefined) => void,
  ): CancelCall {
    this.#lane ??= this.#open();
    return this.#lane.call(request, options, done);
  }

  /** Connects now rather than with the first request. */
  open(): void {
    (this.#lane ??= this.#open()).open();
  }

  #open(): FileLane {
    const { network, address, identity, server, clock, random, peer, floors, onChange } = this.#options;
    const channel = network.connect({ address, purpose: "files", identity, server });
    this.#channel = channel;
    return new Lane<FileRequest, FileResponse, SessionRequest, SessionResponse>({
      peer,
      open: () => channel.duplex(FileServiceService.session, {}),
      pack: (requests) => {
        for (const request of requests) floors.applyTo(request);
        return { requests };
      },
      unpack: (frame) => {
        floors.learn(frame.floors);
        return frame.responses;
      },
      bytesOf,
      cancelRequest: (id) => FileRequest.fromPartial({ operation: { $case: "cancel", value: id } }),
      reportsDenials: true,
      clock,
      random,
      onChange,
    });
  }

  /** Fails pending requests with `cancelled`. Idempotent. */
  close(): void {
    this.#lane?.close();
    this.#channel?.close();
  }
}

function bytesOf(request: FileRequest): number {
  const { operation } = request;
  if (operation?.$case !== "put") return envelopeBytes;
  const { content, manifest, attributes } = operation.value;
  return envelopeBytes + content.length + manifest.length + attributesMessageBytesMax(attributes);
}
