import { type Ballot, blockOf, type Value } from "@quorumfs/core";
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
  observe(route: string, message: unknown): void {
    for (const { bucket, path, ballot, value } of acceptsIn(route, message)) {
      this.#votes += 1;
      const key = `${bucket}/${path} ${ballot.counter}.${ballot.node}.${ballot.incarnation}`;
      const newFingerprint = fingerprint(value);
      const earlierFingerprint = this.#fingerprintByBallot.get(key);
      if (earlierFingerprint === undefined) this.#fingerprintByBallot.set(key, newFingerprint);
      else if (earlierFingerprint !== newFingerprint)
        throw new Error(`two values at ballot ${key}: ${earlierFingerprint} and ${newFingerprint}`);
    }
  }
}

/** The values that a message on the network proposes. */
export function* acceptsIn(
  route: string,
  message: unknown,
): Generator<{ readonly bucket: number; readonly path: string; readonly ballot: Ballot; readonly value: Value }> {
  if (route !== ReplicaServiceService.exchange.path || !isExchange(message)) return;
  for (const wireRequest of message.requests) {
    const { bucket, path, vote } = wireRequest;
    const request =
      vote?.$case === "accept" || vote?.$case === "create" || vote?.$case === "replace"
        ? requestFromWire(wireRequest).request
        : undefined;
    if (request?.kind === "accept") yield { bucket, path, ballot: request.ballot, value: request.value };
  }
}

function isExchange(message: unknown): message is ExchangeRequest {
  return typeof message === "object" && message !== null && "requests" in message;
}

/** Identifies a value. The hash stands in for the content. */
function fingerprint(value: Value): string {
  const { kind, version, size, etag, ring } = value;
  const ballot = `${version.counter}.${version.node}.${version.incarnation}`;
  const marks = ring.map(({ requestId, counter }) => `${requestId.toHex()}:${counter}`).join();
  return `${kind} ${ballot} ${size} ${etag.toHex()} ${marks} ${JSON.stringify(blockOf(value))}`;
}
