/** How an import and a second site find the two histories of each key. What they do about a difference is their own. */
import { QuorumError, sideBySide } from "@quorumfs/core";
import { historiesOf, type History } from "./history.js";
import type { Copy, Histories, SourceVersion } from "./version.js";

interface Sides<Original extends SourceVersion> {
  readonly source: { history(key: string): Promise<History<Original>> };
  readonly target: { history(key: string): Promise<History<Copy>> };
}

interface Alignment<Original extends SourceVersion, Result> {
  /** Saves the first round from looking them up. */
  readonly listed?: Histories<Original>;
  readonly roundsMax: number;
  readonly mayPass: (error: QuorumError) => boolean;
  readonly align: (histories: Histories<Original>, round: number) => Promise<Result | "again">;
}

/** Each key of either listing, with its histories. The caller closes them. */
export function pairedHistories<Original extends SourceVersion>(
  source: AsyncIterable<Original>,
  copies: AsyncIterable<Copy>,
) {
  return sideBySide<[History<Original>, History<Copy>]>(
    [historiesOf(source), historiesOf(copies)],
    ({ key }) => key,
    (history) => history.close(),
  );
}

/** After a failure that may be a race with a writer, looks at both sides again. */
export async function alignKey<Original extends SourceVersion, Result>(
  sides: Sides<Original>,
  key: string,
  { listed, roundsMax, mayPass, align }: Alignment<Original, Result>,
): Promise<Result> {
  for (let round = 1; round <= roundsMax; round += 1) {
    try {
      const result = await (listed && round === 1
        ? align(listed, round)
        : withHistories(sides, key, (both) => align(both, round)));
      if (result !== "again") return result;
    } catch (thrown) {
      if (round === roundsMax || !mayPass(QuorumError.from(thrown))) throw thrown;
    }
  }
  throw new QuorumError({ code: "unavailable", message: "its versions keep changing" });
}

export async function withHistories<Original extends SourceVersion, Result>(
  sides: Sides<Original>,
  key: string,
  use: (histories: Histories<Original>) => Promise<Result>,
): Promise<Result> {
  // The copy first, so that what is read from the source is at least as new.
  await using copies = await sides.target.history(key);
  await using source = await sides.source.history(key);
  return await use({ source, copies });
}
