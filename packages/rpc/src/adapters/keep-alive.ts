import { alignedMs } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { keepAliveMs } from "./limits.js";

/** The parts of an HTTP/2 session that keepalive needs. */
export interface PingedSession {
  readonly connecting: boolean;
  readonly destroyed: boolean;
  readonly socket: { readonly bytesRead: number };
  ping(onAnswer: () => void): boolean;
  destroy(error: Error): void;
}

/**
 * Ends a session whose peer has silently gone: a ping times out and no other data arrives either. On a slow link the
 * answer queues behind data, which itself shows that the peer is alive.
 *
 * @returns a function that stops the pings
 */
export function keepAlive(
  session: PingedSession,
  { timeoutMs, everyMs = keepAliveMs }: { readonly timeoutMs: number; readonly everyMs?: number },
): () => void {
  let pingTimer: NodeJS.Timeout | undefined;
  const startPingTimer = (bytesReadBefore: number): void => {
    pingTimer = setTimeout(() => {
      if (session.destroyed) return;
      const { bytesRead } = session.socket;
      if (bytesRead === bytesReadBefore) session.destroy(new Error("no answer to a ping"));
      else startPingTimer(bytesRead);
    }, timeoutMs);
  };
  const stopPingTimer = (): void => {
    clearTimeout(pingTimer);
    pingTimer = undefined;
  };
  const clock = systemClock();
  const ping = (): void => {
    cancelPing = clock.after(alignedMs(clock, everyMs), ping);
    if (session.connecting || session.destroyed || pingTimer !== undefined) return;
    startPingTimer(session.socket.bytesRead);
    session.ping(stopPingTimer);
  };
  let cancelPing = clock.after(everyMs, ping);
  return () => {
    cancelPing();
    stopPingTimer();
  };
}
