/** Limits that the SuperNode enforces, and that an import checks before it begins. */

/** The cluster view lists all buckets, and must fit into one message. */
export const bucketsMax = 10_000;
export const notificationTargetsMax = 100;
