/** The client of a program with users of its own, as the audit log records it. */
export interface ActedFor {
  /** The name of its access key; empty if it has none. The console leaves it out. */
  readonly key?: string;
  readonly address: string;
}
