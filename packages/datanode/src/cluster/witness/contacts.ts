/**
 * The witnesses that follow this store's position. One that has missed a store's last hours finds nothing wrong with a
 * copy that was made during them. But that copy knows that it had lost the witness, because it has this record.
 */
import { type CancelTimer, type Clock, type Disk, type NodeId, noop, QuorumError } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";

/** A peer, or whichever SuperNode leads. */
export type Contact = NodeId | "supernode";

/** Machines that lose power together, or are stopped together, do not end in the same instant. */
const lostAfterMs = 1500;

const key = Buffer.from("contacts");

export interface ContactsOptions {
  /** Differs after the store's files were copied. */
  readonly origin: string;
  readonly disk: Disk;
  readonly clock: Clock;
}

export class Contacts {
  readonly #options: ContactsOptions;
  readonly #table: SealedTable;
  /** Those at the end of the last run that voted; undefined if its release kept no record. */
  readonly #last: ReadonlySet<string> | undefined;
  /** Each has a timer while it is in doubt. */
  readonly #current = new Map<string, CancelTimer | undefined>();
  #isRecording = false;

  constructor(options: ContactsOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table("node"));
    this.#last = this.#read();
  }

  /** Whether it followed this store until the store's last moments; undefined if that was not recorded. */
  wasKept(contact: Contact): boolean | undefined {
    return this.#last?.has(String(contact));
  }

  /** Call when the node begins to vote. A run that only waits must leave the record as it is. */
  start(): void {
    this.#isRecording = true;
    for (const name of this.#last ?? []) this.#dropSoon(name);
    if (!this.#last?.size) void this.store();
  }

  confirm(contact: Contact): void {
    if (!this.#isRecording) return;
    const name = String(contact);
    const isNew = !this.#current.has(name);
    this.#current.get(name)?.();
    this.#current.set(name, undefined);
    if (isNew) void this.store();
  }

  /** Drops the contact, unless it is confirmed within moments. */
  doubt(contact: Contact): void {
    const name = String(contact);
    if (this.#current.has(name) && !this.#current.get(name)) this.#dropSoon(name);
  }

  /** Commits the record, even if it is unchanged. Never rejects, since a disk failure stops this node anyway. */
  async store(): Promise<void> {
    if (!this.#isRecording) return;
    const { disk, origin } = this.#options;
    const row = Buffer.from([origin, ...this.#current.keys()].join(" "));
    await disk.commit([this.#table.write(key, row)]).catch(noop);
  }

  /** Idempotent. */
  stop(): void {
    this.#isRecording = false;
    for (const cancel of this.#current.values()) cancel?.();
    this.#current.clear();
  }

  #dropSoon(name: string): void {
    const cancel = this.#options.clock.after(lostAfterMs, () => {
      this.#current.delete(name);
      void this.store();
    });
    this.#current.set(name, cancel);
  }

  #read(): ReadonlySet<string> | undefined {
    try {
      const row = this.#table.get(key);
      if (!row) return undefined;
      const [origin, ...names] = new TextDecoder().decode(row).split(" ");
      // Nobody knows for how long the original went on after the copy was made.
      return new Set(origin === this.#options.origin ? names : []);
    } catch (thrown) {
      // A damaged row proves no contact, and is replaced once the node votes.
      if (QuorumError.from(thrown).code !== "corrupt") throw thrown;
      return new Set();
    }
  }
}
