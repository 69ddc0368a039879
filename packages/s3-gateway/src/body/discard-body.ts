/**
 * Many clients send their whole body before they read the response. If the gateway closed the connection after an early
 * error, they would see a reset instead, and retry. So it reads and discards the rest of the body, within limits.
 */
import type { IncomingMessage } from "node:http";
import type { Clock } from "@quorumfs/core";

/** The largest request that S3 accepts, with room for the framing of its chunks. */
const discardedBytesMax = 5.1 * 1024 ** 3;
/** How much to read of a body that declares more than that: just enough for the client to see the response. */
const oversizedBytesMax = 16 * 1024 * 1024;
/** Enough for 50 MB over a 4 Mbit/s link. */
const discardMsMax = 120_000;

/** Resolves when the body has ended or the connection is closed. */
export function discardBody(request: IncomingMessage, clock: Clock): Promise<void> {
  const { socket } = request;
  if (socket.destroyed) return Promise.resolve();
  const declaredBytes = Number(request.headers["content-length"] ?? 0);
  let bytesLeft = declaredBytes > discardedBytesMax ? oversizedBytesMax : discardedBytesMax;
  return new Promise((resolve) => {
    const cancelTimer = clock.after(discardMsMax, () => socket.destroy());
    const done = (): void => {
      cancelTimer();
      socket.off("close", done);
      resolve();
    };
    socket.once("close", done);
    // An abandoned reader that was never closed would pause the request once its queue fills.
    request.removeAllListeners("data");
    request.once("end", done).on("data", ({ length }: Buffer) => {
      bytesLeft -= length;
      if (bytesLeft < 0) socket.destroy();
    });
    request.resume();
  });
}
