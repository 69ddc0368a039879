import { mix32 } from "@quorumfs/core";

/** Numbers in [0, 1) that depend on the seed only. */
export type Draw = () => number;

/**
 * A SplitMix32 generator. Each result combines two outputs into a 53-bit fraction, so that even a choice among a
 * million files is uniform.
 */
export function seededDraw(seed: number): Draw {
  // Adjacent seeds, such as those of a run's processes, must not give shifted copies of one sequence.
  let state = mix32(seed >>> 0) ^ mix32(Math.floor(seed / 2 ** 32) + 0x5bd1e995);
  const next = (): number => {
    state = (state + 0x9e3779b9) >>> 0;
    return mix32(state);
  };
  return () => ((next() >>> 5) * 2 ** 26 + (next() >>> 6)) / 2 ** 53;
}
