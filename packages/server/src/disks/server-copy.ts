/**
 * The small files of the data directory, as one text of which each disk has a copy: the secret, the authority, and what
 * tells the disks who they are. With them and the copy of the SuperNode's store, any one disk can rebuild the data
 * directory. Pure.
 */
import { join } from "node:path";
import { crc32 } from "node:zlib";

/** The directory of the copies on each disk. No bucket can have this name. */
export const copyDirectoryName = "_server";

export interface ServerCopy {
  readonly clusterId: string;
  /** Grows with each change. */
  readonly generation: number;
  /** Whether the SuperNode was alone. Otherwise a copy of its store is left over from before it had peers. */
  readonly isAlone: boolean;
  /** Texts by their path in the data directory. */
  readonly files: Readonly<Record<string, string>>;
}

export function formatServerCopy(copy: ServerCopy): string {
  const json = JSON.stringify(copy);
  return `${crc32(json).toString(16)}\n${json}`;
}

/** @returns undefined if the text is damaged */
export function parseServerCopy(text: string): ServerCopy | undefined {
  const json = text.slice(text.indexOf("\n") + 1);
  return text === `${crc32(json).toString(16)}\n${json}` ? (JSON.parse(json) as ServerCopy) : undefined;
}

/** The generated name of the machine; there is none with `--machine`. */
export function machineOf({ files }: ServerCopy): string | undefined {
  return files[join("datanode", "machine")];
}

/** Whether more of the copies name another machine of the same cluster. Generations of two machines do not compare. */
export function isFromPeer(copy: ServerCopy, copies: readonly ServerCopy[]): boolean {
  const machines = copies
    .filter(({ clusterId }) => clusterId === copy.clusterId)
    .flatMap((one) => machineOf(one) ?? []);
  const votesFor = (machine: string): number => machines.filter((other) => other === machine).length;
  const own = machineOf(copy);
  return own !== undefined && machines.some((other) => votesFor(other) > votesFor(own));
}

/**
 * The newest copy of the cluster that most disks belong to, so that one disk from another machine cannot take over.
 *
 * @param ownClusterId that of the data directory, which decides a tie; empty if it has none
 */
export function newestCopy(copies: readonly ServerCopy[], ownClusterId: string): ServerCopy | "tie" | undefined {
  const votesFor = ({ clusterId }: ServerCopy): number =>
    copies.filter((copy) => copy.clusterId === clusterId).length + (clusterId === ownClusterId ? 0.5 : 0);
  const [best, ...others] = copies
    .filter((copy) => !isFromPeer(copy, copies))
    .sort((a, b) => votesFor(b) - votesFor(a) || b.generation - a.generation);
  const isTie = best && others.some((copy) => copy.clusterId !== best.clusterId && votesFor(copy) === votesFor(best));
  return isTie ? "tie" : best;
}
