import { TransientMap, type Turn } from "@quorumfs/core";
import { CongestionWindow } from "./congestion-window.js";
import type { QueueLimit } from "./queue-limit.js";

/**
 * Limits a client's concurrent mutations of one file. A coordinator runs one at a time anyway, so a few suffice to hide
 * the round trip. A file also remembers only its last 8 mutations: if a node died with more in doubt, some retries
 * could not be told apart from later writes. Using half of the 8 leaves room for another client.
 */
const turnsPerFile = 4;

interface FileQueue {
  readonly window: CongestionWindow;
  /** The DataNode that was asked last. */
  coordinator: number | undefined;
  /** If set, new mutations wait until the running ones finish; then another coordinator is picked. */
  isSwitchingCoordinator: boolean;
}

export class FileTurns {
  readonly #queueLimit: QueueLimit;
  readonly #files = new TransientMap<string, FileQueue>();

  constructor(queueLimit: QueueLimit) {
    this.#queueLimit = queueLimit;
  }

  /**
   * Calls `begin` when the mutation gets its turn on the file.
   * @returns false if it has to wait
   */
  enter(name: string, begin: Turn): boolean {
    let file = this.#files.get(name);
    if (!file) {
      file = {
        window: new CongestionWindow(turnsPerFile, this.#queueLimit),
        coordinator: undefined,
        isSwitchingCoordinator: false,
      };
      this.#files.set(name, file);
    }
    return file.window.enter(begin);
  }

  leave(name: string): void {
    const file = this.#files.get(name);
    if (!file) return;
    file.window.leave();
    if (file.isSwitchingCoordinator && file.window.idle) {
      file.isSwitchingCoordinator = false;
      file.coordinator = undefined;
      file.window.release();
    }
    if (file.window.idle) this.#files.delete(name);
  }

  /**
   * The node that is running this file's mutations. Later ones go there too, even if another node is now preferred,
   * because two coordinators on one file slow each other down.
   */
  coordinatorOf(name: string): number | undefined {
    return this.#files.get(name)?.coordinator;
  }

  /** Whether mutations other than the caller's are running. */
  isShared(name: string): boolean {
    return (this.#files.get(name)?.window.running ?? 0) > 1;
  }

  /**
   * Called when the coordinator has become slow. New mutations wait for the pending ones before switching nodes: if
   * they overtook them, the file would forget the pending ones before they could be settled elsewhere.
   */
  leaveCoordinator(name: string): void {
    const file = this.#files.get(name);
    if (!file || file.isSwitchingCoordinator) return;
    file.isSwitchingCoordinator = true;
    file.window.hold();
  }

  /**
   * Reserves the file for the caller until it leaves.
   * @returns false, and does nothing, if others are using it
   */
  reserve(name: string): boolean {
    const window = this.#files.get(name)?.window;
    if (window?.running !== 1 || window.waiting > 0) return false;
    // As in a switch of coordinators, new mutations wait for the running one, and then pick a node afresh.
    this.leaveCoordinator(name);
    return true;
  }

  setCoordinator(name: string, node: number): void {
    const file = this.#files.get(name);
    if (file) file.coordinator = node;
  }

  /**
   * Blocks new mutations while one is in doubt, since they could push it out of the file's history. The caller must
   * have entered and not left, and must call {@link unblock} once.
   */
  block(name: string): void {
    this.#files.get(name)?.window.hold();
  }

  unblock(name: string): void {
    this.#files.get(name)?.window.release();
  }
}
