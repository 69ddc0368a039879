export const debianRoot: string;
export const lowestNode: string;
export function isInstalled(name: string): boolean;
export function pathOf(name: string): string | undefined;
