/**
 * Helpers for reading metrics. The parts of a node keep plain counters, which a scrape reads. A metric therefore costs
 * nothing between scrapes, and is absent while no node is running.
 */
export interface Readings<Sources> {
  /** For a result of any type, such as a number or a list of samples; undefined while no node is running. */
  readonly one: <Read>(read: (sources: Sources) => Read) => () => Read | undefined;
  /** For a result that must be a list of samples; empty while no node is running. */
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
