/** The files that are read and overwritten. The main process creates them for the load processes. */
export const files = 1_000;
export const contentBytes = 1_024;
