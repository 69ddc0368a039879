/** Operations reject if they fail. */
export interface StoreClient {
  readonly put: (key: string, value: Uint8Array) => Promise<unknown>;
  /** @returns the value, or a reply that contains it */
  readonly get: (key: string) => Promise<Uint8Array>;
}

/** A running cluster of three servers, with a client. */
export interface Store extends StoreClient, AsyncDisposable {
  readonly pids: readonly number[];
}
