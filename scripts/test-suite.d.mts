export const isSoak: boolean;
