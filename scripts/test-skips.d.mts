export const soakOnly: string;
export function skipping<Skip>(skip: Skip, reason: string): Skip;
export function reasonOf(fullName: string): string | undefined;
