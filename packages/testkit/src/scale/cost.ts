import { assert } from "@quorumfs/core";

/** Something that must not grow with the cluster or its contents. */
export interface Cost {
  /** Says what is measured, and under which conditions. */
  readonly name: string;
  /** How it is measured. Only counts are the same on every machine. */
  readonly basis: string;
  /** The highest acceptable result; undefined if the cost is only reported. */
  readonly goal: number | undefined;
  readonly measure: () => Promise<number>;
}

/** Lets several costs share one measurement. */
export function shared<Result>(measure: () => Promise<Result>): () => Promise<Result> {
  let result: Promise<Result> | undefined;
  return () => (result ??= measure());
}

/** Three lines: a cost in a small and in a large setting, and how many times larger it is there. */
export function growth({ name, basis, goal }: Omit<Cost, "measure">, settings: readonly Setting[]): readonly Cost[] {
  const [small, large] = settings;
  assert(small !== undefined && large !== undefined, "a growth needs two settings");
  return [
    ...settings.map(({ label, measure }) => ({ name: `${name}, ${label}`, basis, goal: undefined, measure })),
    {
      name: `${name}, ${large.label} against ${small.label}`,
      basis,
      goal,
      measure: async () => (await large.measure()) / (await small.measure()),
    },
  ];
}

interface Setting extends Pick<Cost, "measure"> {
  readonly label: string;
}
