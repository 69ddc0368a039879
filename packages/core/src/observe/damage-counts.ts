/** Records and chunks that a DataNode has found damaged so far. */
export function damagedCount(damage: { readonly recordsDamaged: number; readonly chunksDamaged: number }): number {
  return damage.recordsDamaged + damage.chunksDamaged;
}

/** Records and chunks that a DataNode has repaired so far. */
export function repairedCount(damage: { readonly recordsRepaired: number; readonly chunksRepaired: number }): number {
  return damage.recordsRepaired + damage.chunksRepaired;
}

/** Records and chunks that a DataNode still has to repair. */
export function unrepairedCount(damage: {
  readonly recordsDamaged: number;
  readonly recordsRepaired: number;
  readonly chunksDamaged: number;
  readonly chunksRepaired: number;
  readonly gone?: number | undefined;
}): number {
  return Math.max(0, damagedCount(damage) - repairedCount(damage) - (damage.gone ?? 0));
}
