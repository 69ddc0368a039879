import { CancelScope, type Channel, parseFileName, QuorumError } from "@quorumfs/core";
import { RecoveryServiceService } from "@quorumfs/proto";
import { wallDate } from "../adapters/wall-date.js";
import type { Conflict, Conflicts } from "../model/conflicts.js";
import { toCallOptions } from "../operation/call-options.js";
import type { GetOptions, OperationOptions } from "../options.js";

// A kept version may be of any size.
const streamTimeoutMs = 24 * 3_600_000;
const dropTimeoutMs = 10_000;

export class ClusterConflicts implements Conflicts {
  readonly #channels: (options: OperationOptions) => Promise<readonly Channel[]>;

  /** @param channels to all DataNodes that may keep a version */
  constructor(channels: (options: OperationOptions) => Promise<readonly Channel[]>) {
    this.#channels = channels;
  }

  async *list(options: OperationOptions = {}): AsyncGenerator<Conflict> {
    const call = toCallOptions({ ...options, timeoutMs: streamTimeoutMs });
    const listed = new Set<string>();
    for (const channel of await this.#channels(options)) {
      for await (const conflict of channel.serverStream(RecoveryServiceService.listConflicts, {}, call)) {
        const { bucket, path, id, version, size, modifiedAtMs } = conflict;
        const name = `${bucket}/${path}`;
        if (listed.has(id + name)) continue;
        listed.add(id + name);
        yield { name, id, version, size, modifiedAt: wallDate(modifiedAtMs) };
      }
    }
  }

  async *read(
    { name, id }: Pick<Conflict, "name" | "id">,
    options: OperationOptions & Pick<GetOptions, "ciphertext"> = {},
  ): AsyncGenerator<Uint8Array> {
    const request = { ...parseFileName(name), id, acceptCiphertext: options.ciphertext };
    const call = toCallOptions({ ...options, timeoutMs: streamTimeoutMs });
    for (const channel of await this.#channels(options)) {
      let hasBegun = false;
      try {
        for await (const { content } of channel.serverStream(RecoveryServiceService.readConflict, request, call)) {
          hasBegun = true;
          yield content;
        }
        return;
      } catch (thrown) {
        if (hasBegun || QuorumError.from(thrown).code !== "not_found") throw thrown;
      }
    }
    throw new QuorumError({ code: "not_found", message: `no DataNode has the content of conflict ${id} of ${name}` });
  }

  async drop({ name, id }: Pick<Conflict, "name" | "id">, options: OperationOptions = {}): Promise<void> {
    const request = { ...parseFileName(name), id };
    using signal = new CancelScope(options.signal);
    const call = toCallOptions({ timeoutMs: dropTimeoutMs, ...options, signal });
    const channels = await this.#channels(options);
    await Promise.all(channels.map((channel) => channel.unary(RecoveryServiceService.dropConflict, request, call)));
  }
}
