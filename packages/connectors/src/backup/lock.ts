/**
 * Keeps `prune` from deleting what a running `create` relies on. Any number of `create` runs can share a backup.
 *
 * Not every S3 store has conditional writes, so each run writes its own lock and then looks for others: of two runs, at
 * least one sees the other. A lock is a lease. Its holder gives up 20 minutes before others ignore it, which allows for
 * clock skew.
 */
import { pause, QuorumError } from "@quorumfs/core";
import { hasEnded, type ProcessIdentity, thisProcess } from "./adapters/host.js";
import { tryParseJson } from "./repository.js";
import type { BackupRun } from "./run.js";

const renewEveryMs = 60_000;
const lostAfterMs = 10 * 60_000;
const staleAfterMs = 30 * 60_000;

interface Holder extends ProcessIdentity {
  readonly command: "create" | "prune";
  readonly renewedAtMs: number;
}

export interface Lock {
  readonly name: string;
  /** Call it before each step that is only safe under the lock. @throws QuorumError `precondition_failed` */
  check(): void;
}

/** @throws QuorumError `precondition_failed` if a conflicting run is in progress */
export async function withLock<Result>(
  run: BackupRun,
  command: Holder["command"],
  act: (lock: Lock) => Promise<Result>,
): Promise<Result> {
  const { place, clock, random } = run;
  const name = `locks/${Buffer.from(random.bytes(16)).toString("hex")}.json`;
  let lastRenewalMs = clock.wallMs();
  const check = (): void => {
    if (clock.wallMs() - lastRenewalMs < lostAfterMs) return;
    throw conflictError(`the lock on ${place.url} was not renewed in time; run the command again`);
  };
  const renew = async (): Promise<void> => {
    const holder: Holder = { ...thisProcess(), command, renewedAtMs: clock.wallMs() };
    await place.write(name, Buffer.from(JSON.stringify(holder)));
    check();
    lastRenewalMs = holder.renewedAtMs;
  };
  await renew();
  const done = new AbortController();
  const renewing = (async () => {
    for (;;) {
      await pause(clock, renewEveryMs, done.signal);
      if (done.signal.aborted) return;
      // If renewals keep failing, `check` throws.
      await renew().catch(() => undefined);
    }
  })();
  try {
    await requireNoConflictingLock(run, name, command);
    return await act({ name, check });
  } finally {
    done.abort();
    await renewing;
    // Ignore failures: a leftover lock expires.
    await place.remove(name).catch(() => undefined);
  }
}

async function requireNoConflictingLock(
  { place, clock }: BackupRun,
  ownLockName: string,
  command: Holder["command"],
): Promise<void> {
  for await (const { name } of place.list("locks/")) {
    if (name === ownLockName) continue;
    const other = tryParseJson<Holder>(await place.read(name));
    if (!other || hasEnded(other) || clock.wallMs() - other.renewedAtMs > staleAfterMs) {
      await place.remove(name).catch(() => undefined);
    } else if (command === "prune" || other.command !== "create") {
      throw conflictError(
        `backup ${other.command} is using ${place.url} (process ${other.pid} on ${other.host}); try again later. ` +
          `If that process is gone, wait ${staleAfterMs / 60_000} minutes or delete ${name}`,
      );
    }
  }
}

function conflictError(message: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message });
}
