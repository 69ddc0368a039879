/** Something that must not grow with the cluster or its contents. It is counted, so it is the same on every machine. */
export interface Cost {
  /** Says what is counted, and under which conditions. */
  readonly name: string;
  /** The highest acceptable result; undefined if the cost is only reported. */
  readonly goal: number | undefined;
  readonly measure: () => Promise<number>;
}
