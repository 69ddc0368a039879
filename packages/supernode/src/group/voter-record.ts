import { type Ballot, type Disk, type Random, type TableWrite, zeroBallot } from "@quorumfs/core";
import { type Group, VoterRecord } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";

/** A SuperNode's durable consensus state. One that has always run alone stores none, and has id 0. */
export interface VoterState extends Readonly<VoterRecord> {
  readonly promised: Ballot;
  readonly accepted: Ballot;
}

const recordKey = Buffer.from("record");

export function voterState(record: Partial<VoterRecord> = {}): VoterState {
  const { id = 0, promised = zeroBallot, accepted = zeroBallot, group, retired = "" } = record;
  return { id, promised, accepted, group, retired };
}

/** The state of a group's first member, whose existing tables become the register's first value. */
export function founderState(id: number, group: Group): VoterState {
  const ballot = { counter: 1, node: id, incarnation: 0 };
  return voterState({ id, promised: ballot, accepted: ballot, group });
}

/** A random member id, which is never 0. */
export function newMemberId(random: Random): number {
  return Buffer.from(random.bytes(4)).readUInt32BE() || 1;
}

/** @throws QuorumError `corrupt` */
export function readVoter(disk: Pick<Disk, "table">): VoterState {
  const bytes = tableOn(disk).get(recordKey);
  return voterState(bytes && VoterRecord.decode(bytes));
}

export function voterWrite(disk: Disk, state: VoterState): TableWrite {
  return tableOn(disk).write(recordKey, VoterRecord.encode(state).finish());
}

function tableOn(disk: Pick<Disk, "table">): SealedTable {
  return new SealedTable(disk.table("voter"));
}
