/**
 * Helpers for reading metrics. The parts of a node keep plain counters, which a scrape reads. A metric therefore costs
 * nothing between scrapes, and is absent while no node is running.
 */
export interface Readings<Sources> {
  /** For a metric that is read as one value. */
  readonly one: <Read>(read: (sources: Sources) => Read) => () => Read | undefined;
  /** For a metric that yields any number of samples. */
  readonly many: <Read>(read: (sources: Sources) => Iterable<Read>) => () => Iterable<Read>;
}

/** @param sources returns undefined while no node is running */
export function readings<Sources>(sources: () => Sources | undefined): Readings<Sources> {
  return {
    one: (read) => () => {
      const current = sources();
      return current && read(current);
    },
    many: (read) => () => {
      const current = sources();
      return current ? read(current) : [];
    },
  };
}
