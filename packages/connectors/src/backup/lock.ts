/**
 * Keeps `prune` from deleting what a running `create` relies on. Any number of `create` runs can share a backup.
 *
 * Not every S3 store has conditional writes, so each run writes its own lock and then looks for others: of two runs, at
 * least one sees the other. A lock is a lease, which its holder gives up 20 minutes before it looks stale.
 * Since either clock may be wrong, a lock that looks stale is broken only after it has been seen to miss two renewals.
 */
import { pause, QuorumError } from "@quorumfs/core";
import { hasEnded, type ProcessIdentity, thisProcess } from "./adapters/host.js";
import { tryParseJson } from "./repository.js";
import type { BackupRun } from "./run.js";

const renewEveryMs = 60_000;
const lostAfterMs = 10 * 60_000;
const staleAfterMs = 30 * 60_000;
const watchMs = 3 * renewEveryMs;

interface Holder extends ProcessIdentity {
  readonly command: "create" | "prune";
  readonly renewedAtMs: number;
}

export interface Lock {
  readonly name: string;
  /** Call it before each step that is only safe under the lock. @throws QuorumError `precondition_failed` */
  check(): void;
  /** Like `check`, and also makes sure that nobody has broken the lock. */
  renew(): Promise<void>;
}

/** @throws QuorumError `precondition_failed` if a conflicting run is in progress */
export async function withLock<Result>(
  run: BackupRun,
  command: Holder["command"],
  act: (lock: Lock) => Promise<Result>,
): Promise<Result> {
  const { place, clock, random } = run;
  const name = `locks/${Buffer.from(random.bytes(16)).toString("hex")}.json`;
  let renewed = { wallMs: clock.wallMs(), nowMs: clock.nowMs() };
  let isBroken = false;
  const check = (): void => {
    // The wall clock can be set back, and the monotonic one stands still while the machine sleeps.
    const elapsedMs = Math.max(clock.wallMs() - renewed.wallMs, clock.nowMs() - renewed.nowMs);
    if (!isBroken && elapsedMs < lostAfterMs) return;
    throw conflictError(`the lock on ${place.url} was not renewed in time; run the command again`);
  };
  const write = async (): Promise<void> => {
    const time = { wallMs: clock.wallMs(), nowMs: clock.nowMs() };
    const holder: Holder = { ...thisProcess(), command, renewedAtMs: time.wallMs };
    await place.write(name, Buffer.from(JSON.stringify(holder)));
    check();
    renewed = time;
  };
  const renew = async (): Promise<void> => {
    if (!(await place.read(name))) isBroken = true;
    check();
    await write();
  };
  await write();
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
    return await act({ name, check, renew });
  } finally {
    done.abort();
    await renewing;
    // Ignore failures: a leftover lock expires.
    await place.remove(name).catch(() => undefined);
  }
}

async function requireNoConflictingLock(
  run: BackupRun,
  ownLockName: string,
  command: Holder["command"],
): Promise<void> {
  const { place } = run;
  for await (const { name } of place.list("locks/")) {
    if (name === ownLockName) continue;
    const other = tryParseJson<Holder>(await place.read(name));
    const conflicts = command === "prune" || other?.command !== "create";
    if (!other || hasEnded(other) || (conflicts && (await isAbandoned(run, name, other)))) {
      await place.remove(name).catch(() => undefined);
    } else if (conflicts) {
      throw conflictError(
        `backup ${other.command} is using ${place.url} (process ${other.pid} on ${other.host}); try again later. ` +
          `If that process is gone, wait ${staleAfterMs / 60_000} minutes or delete ${name}`,
      );
    }
  }
}

/** Whether the run that had this lock has ended. It may take minutes to find that out. */
export async function isReleased(run: BackupRun, name: string): Promise<boolean> {
  const holder = tryParseJson<Holder>(await run.place.read(name));
  return !holder || hasEnded(holder) || isAbandoned(run, name, holder);
}

async function isAbandoned(
  { place, clock, reporter, call }: BackupRun,
  name: string,
  holder: Holder,
): Promise<boolean> {
  // A lock from the future looks stale too, or it would block others until then.
  if (Math.abs(clock.wallMs() - holder.renewedAtMs) <= staleAfterMs) return false;
  reporter.note(`waiting ${watchMs / 60_000} minutes to see whether ${holder.host} still renews ${name}`);
  await pause(clock, watchMs, call.signal);
  call.signal.throwIfAborted();
  const later = tryParseJson<Holder>(await place.read(name));
  return !later || later.renewedAtMs === holder.renewedAtMs;
}

function conflictError(message: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message });
}
