/** Wrappers for a member's clock and disks that stop working when its power is cut. */
import {
  assert,
  type Clock,
  type ContentDraft,
  type ContentFiles,
  type Disk,
  QuorumError,
  type Table,
  type TableRange,
} from "@quorumfs/core";
import { type Power, forever } from "./power.js";

export function poweredClock(clock: Clock, power: Power): Clock {
  const unlessOff = (action: () => void) => () => {
    if (!power.off) action();
  };
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    stalls: clock.stalls,
    after: (delayMs, action) => clock.after(delayMs, unlessOff(action)),
    endOfTurn: (action) => clock.endOfTurn(unlessOff(action)),
  };
}

/** Stops reading and writing once the power is cut, so that late calls never reach a closed store. */
export function poweredDisk(disk: Disk, power: Power): Disk {
  return {
    table: (name) => new PoweredTable(disk.table(name), power),
    commit: (writes) =>
      whilePowered(power, () => disk.commit(writes.map((write) => ({ ...write, table: innerOf(write.table) })))),
    get commits() {
      return disk.commits;
    },
    space: () => disk.space(),
    close: () => disk.close(),
  };
}

/** Once the power is cut, no file is published, removed or read. */
export function poweredContentFiles(files: ContentFiles, power: Power): ContentFiles {
  const unlessOff = <T>(action: () => Promise<T>) => whilePowered(power, action, (error) => QuorumError.from(error));
  const { shelves } = files;
  return {
    create: (name) => {
      const draft: ContentDraft = files.create(name);
      const writev = draft.writev?.bind(draft);
      return {
        write: (bytes) => unlessOff(() => draft.write(bytes)),
        ...(writev && { writev: (fragments) => unlessOff(() => writev(fragments)) }),
        publish: () => unlessOff(() => draft.publish()),
        discard: () => unlessOff(() => draft.discard()),
      };
    },
    read: (place, offset, target) => unlessOff(() => files.read(place, offset, target)),
    size: (place) => unlessOff(() => files.size(place)),
    sync: (place) => unlessOff(async () => files.sync?.(place)),
    remove: (places) => unlessOff(() => files.remove(places)),
    quarantine: (place) => unlessOff(() => files.quarantine(place)),
    list: async function* () {
      const places = files.list()[Symbol.asyncIterator]();
      for (;;) {
        const next = await unlessOff(() => places.next());
        if (next.done === true) return;
        yield next.value;
      }
    },
    shelves: shelves && {
      names: () => unlessOff(() => shelves.names()),
      list: (shelf) => unlessOff(() => shelves.list(shelf)),
    },
    space: () => files.space(),
    close: () => files.close(),
  };
}

/** The action may have reached the disk without the caller ever finding out, as when a machine dies before it answers. */
function whilePowered<T>(power: Power, action: () => Promise<T>, errorOf = (error: unknown) => error): Promise<T> {
  if (power.off) return forever();
  const fail = async (error: unknown): Promise<never> => {
    if (power.off) await forever();
    throw errorOf(error);
  };
  try {
    return action().then((result) => (power.off ? forever() : result), fail);
  } catch (error) {
    return fail(error);
  }
}

class PoweredTable implements Table {
  readonly inner: Table;
  readonly #power: Power;

  constructor(inner: Table, power: Power) {
    this.inner = inner;
    this.#power = power;
  }

  get name(): string {
    return this.inner.name;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#power.off ? undefined : this.inner.get(key);
  }

  range(range: TableRange): Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
    return this.#power.off ? [] : this.inner.range(range);
  }

  get prefetcher(): Table["prefetcher"] {
    return this.#power.off ? undefined : this.inner.prefetcher;
  }

  count(): number {
    return this.#power.off ? 0 : this.inner.count();
  }
}

function innerOf(table: Table): Table {
  assert(table instanceof PoweredTable, "the table belongs to a different disk");
  return table.inner;
}
