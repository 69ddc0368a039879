import { Buffer } from "node:buffer";
import { blockOf, type Value } from "@quorumfs/core";
import { requestFromWire } from "@quorumfs/datanode";
import { type ExchangeRequest, ReplicaServiceService } from "@quorumfs/proto";

/**
 * Checks that no ballot of a file carries two values in the votes on the network, which would break every guarantee of
 * the protocol. Since it sees the votes of every quorum, this also shows that no ballot chooses two values.
 */
export class BallotWatch {
  readonly #fingerprintByBallot = new Map<string, string>();
  #votes = 0;

  get votes(): number {
    return this.#votes;
  }

  /** @throws Error if a ballot carries two values */
  observe(path: string, message: unknown): void {
    if (path !== ReplicaServiceService.exchange.path || !isExchange(message)) return;
    for (const wireRequest of message.requests) {
      const hasValue = wireRequest.vote?.$case === "accept" || wireRequest.vote?.$case === "create";
      const request = hasValue ? requestFromWire(wireRequest).request : undefined;
      if (request?.kind !== "accept") continue;
      const { ballot, value } = request;
      this.#votes += 1;
      const key = `${wireRequest.bucket}/${wireRequest.path} ${ballot.counter}.${ballot.node}.${ballot.incarnation}`;
      const newFingerprint = fingerprint(value);
      const earlierFingerprint = this.#fingerprintByBallot.get(key);
      if (earlierFingerprint === undefined) this.#fingerprintByBallot.set(key, newFingerprint);
      else if (earlierFingerprint !== newFingerprint)
        throw new Error(`two values at ballot ${key}: ${earlierFingerprint} and ${newFingerprint}`);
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
