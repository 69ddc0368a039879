/** Lets the server's loops sleep until something has happened on this machine, such as a process that begins to serve. */
export class Changes {
  #next = new AbortController();

  /** Aborted at the next change. Take it before looking at the state, so that a change meanwhile is not missed. */
  get next(): AbortSignal {
    return this.#next.signal;
  }

  announce(): void {
    const current = this.#next;
    this.#next = new AbortController();
    current.abort();
  }
}
