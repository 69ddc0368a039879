/**
 * Finds out how far packets get to a server's port. It speaks HTTP/2 in plaintext. TLS would not do: its handshake may
 * already need large packets.
 */
import type { Socket } from "node:net";
import { afterListening, type Clock, type LinkState } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { connectPlainly } from "./host-lookup.js";
import { frame, frameTypes, greeting } from "./http2-frames.js";

/** For each step. It allows for one lost SYN. */
const stepTimeoutMs = 2000;

/**
 * More than a jumbo frame. The server echoes them all in one write, so large packets travel both ways. Node.js takes
 * 1,000 pings at once for a flood.
 */
const manyPings = Buffer.concat(Array.from({ length: 600 }, () => frame(frameTypes.ping, Buffer.alloc(8))));

const statesByCode: Readonly<Record<string, LinkState>> = {
  ECONNREFUSED: "refused",
  ETIMEDOUT: "timed_out",
  ENOTFOUND: "unknown_name",
  EAI_AGAIN: "unknown_name",
};

/** Takes at most three steps, and never rejects. */
export async function probePort(address: string, clock: Clock = systemClock()): Promise<LinkState> {
  const probes: Probe[] = [];
  const open = (): Probe => {
    const probe = new Probe(address, clock);
    probes.push(probe);
    return probe;
  };
  try {
    const first = open();
    if (!(await first.ping(greeting))) return first.failure;
    if (await first.ping(manyPings)) return "ok";
    // The server may have stalled or stopped just then. The size is to blame only if later small packets overtake.
    const second = open();
    if (!(await second.ping(greeting))) return second.failure;
    return first.isAnswered ? "ok" : "small_packets_only";
  } catch {
    // It is no valid address.
    return "unknown_name";
  } finally {
    for (const probe of probes) probe.close();
  }
}

class Probe {
  /** What the lack of an answer means. */
  failure: LinkState = "timed_out";
  /** Whether the last ping has been answered, in time or not. */
  isAnswered = false;
  readonly #socket: Socket;
  readonly #clock: Clock;
  #pings = 0;

  constructor(address: string, clock: Clock) {
    this.#clock = clock;
    this.#socket = connectPlainly(address, clock)
      .once("connect", () => (this.failure = "silent"))
      .on("error", ({ code = "" }: NodeJS.ErrnoException) => {
        if (this.failure !== "silent") this.failure = statesByCode[code] ?? "no_route";
      });
  }

  /** Sends these bytes, and a ping behind them. @returns whether it was answered in time */
  ping(bytes: Buffer): Promise<boolean> {
    const payload = Buffer.from(`quorum-${(this.#pings += 1)}`);
    let received = Buffer.alloc(0);
    this.isAnswered = false;
    return new Promise((resolve) => {
      const end = (): void => {
        cancelTimer();
        resolve(this.isAnswered);
      };
      const cancelTimer = afterListening(this.#clock, stepTimeoutMs, end);
      const onData = (more: Buffer): void => {
        received = Buffer.concat([received.subarray(-payload.length), more]);
        if (!received.includes(payload)) return;
        this.#socket.off("data", onData);
        this.isAnswered = true;
        end();
      };
      this.#socket.on("data", onData).once("close", end);
      this.#socket.write(Buffer.concat([bytes, frame(frameTypes.ping, payload)]));
    });
  }

  close(): void {
    this.#socket.destroy();
  }
}
