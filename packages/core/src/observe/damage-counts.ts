/** Records and chunks that a DataNode has found damaged so far. */
export function damagedCount(damage: { readonly recordsDamaged: number; readonly chunksDamaged: number }): number {
  return damage.recordsDamaged + damage.chunksDamaged;
}

/** Records and chunks that a DataNode has repaired so far. */
export function repairedCount(damage: { readonly recordsRepaired: number; readonly chunksRepaired: number }): number {
  return damage.recordsRepaired + damage.chunksRepaired;
}
