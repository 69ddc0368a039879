export const soakParts: Readonly<Record<string, readonly string[]>>;
export function soakFiles(): string[];
export function filesOfParts(names: readonly string[]): string[];
