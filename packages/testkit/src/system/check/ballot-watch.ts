import { Buffer } from "node:buffer";
import { blockOf, type Value } from "@quorumfs/core";
import { requestFromWire } from "@quorumfs/datanode";
import { type ExchangeRequest, ReplicaServiceService } from "@quorumfs/proto";

/**
 * Checks that no ballot of a file carries two values in the votes on the network, which would break every guarantee of
 * the protocol. Since it sees the votes of every quorum, this also shows that no ballot chooses two values.
 */
export class BallotWatch {
  readonly #values = new Map<string, string>();
  #votes = 0;

  get votes(): number {
    return this.#votes;
  }

  /** @throws Error if a ballot carries two values */
  see(path: string, message: unknown): void {
    if (path !== ReplicaServiceService.exchange.path || !isExchange(message)) return;
    for (const sent of message.requests) {
      const hasValue = sent.vote?.$case === "accept" || sent.vote?.$case === "create";
      const request = hasValue ? requestFromWire(sent).request : undefined;
      if (request?.kind !== "accept") continue;
      const { ballot, value } = request;
      this.#votes += 1;
      const key = `${sent.bucket}/${sent.path} ${ballot.counter}.${ballot.node}.${ballot.incarnation}`;
      const seen = fingerprint(value);
      const before = this.#values.get(key);
      if (before === undefined) this.#values.set(key, seen);
      else if (before !== seen) throw new Error(`two values at ballot ${key}: ${before} and ${seen}`);
    }
  }
}

function isExchange(message: unknown): message is ExchangeRequest {
  return typeof message === "object" && message !== null && "requests" in message;
}

/** Identifies a value. The hash stands in for the content. */
function fingerprint(value: Value): string {
  const { kind, version, size, etag, ring } = value;
  const ballot = `${version.counter}.${version.node}.${version.incarnation}`;
  const marks = ring.map(({ requestId, counter }) => `${Buffer.from(requestId).toString("hex")}:${counter}`).join();
  return `${kind} ${ballot} ${size} ${Buffer.from(etag).toString("hex")} ${marks} ${JSON.stringify(blockOf(value))}`;
}
