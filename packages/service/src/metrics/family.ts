import { assert } from "@quorumfs/core";

export type Labels<Name extends string = string> = Readonly<Record<Name, string>>;

/** The arguments that select a series: none if the metric has no labels, otherwise a value for each label. */
export type LabelArguments<Name extends string> = [Name] extends [never] ? [] : [Labels<Name>];

/**
 * The maximum number of series per metric; enough for every kind and outcome of operation in a few hundred buckets.
 * Each series costs the scraper memory for as long as it keeps history. More series indicate an unbounded label, so the
 * excess is counted as one series.
 */
export const seriesMax = 2000;

/** The label value used once the limit is reached. */
export const otherLabel = "other";

/** One metric with all of its series. */
export class Family<Name extends string, Child> {
  readonly #labelNames: readonly Name[];
  readonly #createChild: () => Child;
  readonly #children = new Map<string, { readonly labels: Labels; readonly child: Child }>();

  /** @param options `known`: the labels of series that exist from the start */
  constructor(
    { labels = [], known = [] }: { readonly labels?: readonly Name[]; readonly known?: readonly Labels<Name>[] },
    make: () => Child,
  ) {
    this.#labelNames = labels;
    this.#createChild = make;
    if (labels.length === 0) this.#child({});
    for (const initialLabels of known) this.#child(initialLabels);
  }

  /** The series with these labels, created on first use. Keep the result: a lookup costs more than an update. */
  of(...[labels]: LabelArguments<Name>): Child {
    return this.#child(labels ?? {});
  }

  *entries(): Iterable<{ readonly labels: Labels; readonly child: Child }> {
    yield* this.#children.values();
  }

  #child(requestedLabels: Partial<Labels>): Child {
    const values = this.#labelNames.map((name) => requestedLabels[name] ?? "");
    const existing = this.#children.get(values.join("\0"));
    if (existing) return existing.child;
    const isFull = this.#children.size >= seriesMax;
    assert(
      Object.keys(requestedLabels).length === values.length,
      "the labels of a series do not match those of its metric",
    );
    const usedValues = isFull ? values.map(() => otherLabel) : values;
    const key = usedValues.join("\0");
    const labels = Object.fromEntries(this.#labelNames.map((name, index) => [name, usedValues[index] ?? ""]));
    const entry = this.#children.getOrInsertComputed(key, () => ({ labels, child: this.#createChild() }));
    return entry.child;
  }
}
