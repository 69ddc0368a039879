import {
  type Ballot,
  type ReplicaReply,
  type ReplicaRequest,
  type Value,
  formatBallot,
  isRefusal,
  isZeroBallot,
} from "@quorumfs/core";

/** Formats protocol messages as single lines, for readable traces and golden files. */
export function formatRequest(request: ReplicaRequest): string {
  switch (request.kind) {
    case "read":
      return request.withContent ? "READ with content" : "READ";
    case "prepare":
      return `PREPARE ${formatBallot(request.ballot)}`;
    case "accept": {
      const next = request.next ? ` next ${formatBallot(request.next)}` : "";
      const name = request.replaces
        ? `REPLACE of ${formatBallot(request.replaces)}`
        : request.creates
          ? "CREATE"
          : "ACCEPT";
      return `${name} ${formatBallot(request.ballot)} ${formatValue(request.value)}${next}`;
    }
    case "commit":
      return `COMMIT ${formatBallot(request.ballot)}`;
    case "erase":
      return `ERASE ${formatBallot(request.ballot)}`;
  }
}

/** A replica that has no record of the file refuses ballots whose counter is at or below its `floor`. */
export function formatReply(reply: ReplicaReply): string {
  switch (reply.kind) {
    case "state": {
      const value = reply.value ? `${formatBallot(reply.accepted)} ${formatValue(reply.value)}` : "nothing";
      return `STATE ${value}${formatHint("committed", reply.committed)}${reply.floor > 0 ? ` floor ${reply.floor}` : ""}`;
    }
    case "ok":
      return "OK";
    case "nack":
      return `NACK promised ${formatBallot(reply.promised)}${reply.floor > 0 ? ` floor ${reply.floor}` : ""}`;
    case "corrupt":
      return "CORRUPT";
    case "stale_layout":
      return `STALE_LAYOUT ${reply.layout}`;
    case "refused":
      return `REFUSED ${reply.code}`;
  }
}

/** The value's `ring` lists its latest mutations, each as a mark: the request id, and the version that it made. */
export function formatValue(value: Value | undefined): string {
  if (!value) return "nothing";
  const marks = value.ring.map((mark) => `${formatId(mark.requestId)}@${isRefusal(mark) ? "refused" : mark.counter}`);
  const content = value.kind === "tombstone" ? "tombstone" : formatContent(value);
  return `<${content} v${formatBallot(value.version)} ring ${marks.join(",")}>`;
}

function formatContent(value: Value): string {
  switch (value.content.kind) {
    case "inline":
      return `"${formatId(value.content.bytes)}"`;
    case "omitted":
      return "...";
    case "manifest":
      return "manifest";
    case "none":
      return "empty";
  }
}

function formatHint(name: string, ballot: Ballot): string {
  return isZeroBallot(ballot) ? "" : ` ${name} ${formatBallot(ballot)}`;
}

/** Decodes an id or a content, both of which are text in the simulation. */
export function formatId(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}

export function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
