/** Checks the first promise of a snapshot, that it is one moment, from what clients saw and nothing else. */

/** What a file is after a delete, and before its first put. */
export const absent = "absent";

export interface Write {
  readonly path: string;
  /** Undefined if the write may leave the file in any of its earlier states, or may not touch it. */
  readonly state: string | undefined;
  readonly startedAt: number;
  /** Infinity if it was not acknowledged. */
  endedAt: number;
}

export interface TakenSnapshot {
  readonly startedAt: number;
  readonly endedAt: number;
  /** By path, also for the absent files. */
  readonly states: ReadonlyMap<string, string>;
}

/** @returns why the snapshot cannot be one moment; undefined if it can */
export function findPointInTimeViolation(snapshot: TakenSnapshot, writes: readonly Write[]): string | undefined {
  const files = [...snapshot.states].map(([path, state]) => {
    const start: Write = { path, state: absent, startedAt: -Infinity, endedAt: -Infinity };
    const earlier = [start, ...writes.filter((write) => write.path === path && write.startedAt <= snapshot.endedAt)];
    const wasWritten = earlier.some((write) => write.state === state);
    return { path, state, earlier, causes: earlier.filter((write) => wasWritten && (write.state ?? state) === state) };
  });
  const tooNew = files.find(({ causes }) => causes.length === 0);
  if (tooNew) return `${tooNew.path} is ${tooNew.state}, which nobody had begun to write`;
  // The moment is after the start of every write that the snapshot shows.
  const starts = files.map(({ causes }) => Math.min(...causes.map(({ startedAt }) => startedAt)));
  const moment = Math.max(snapshot.startedAt, ...starts);
  const tooOld = files.find(({ earlier, causes }) =>
    causes.every((cause) =>
      earlier.some((later) => later.state !== undefined && cause.endedAt < later.startedAt && later.endedAt < moment),
    ),
  );
  return tooOld && `${tooOld.path} is ${tooOld.state}, which had been replaced by ${moment} ms`;
}
