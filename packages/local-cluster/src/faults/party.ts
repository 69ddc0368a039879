/** The first SuperNode, or a further one: `supernode-2`, `supernode-3`, and so on. */
export type SuperNodeParty = "supernode" | `supernode-${number}`;

/** A member of a local cluster: DataNode 1 to N by its number, a SuperNode, the S3 gateway, or all clients together. */
export type Party = number | SuperNodeParty | "gateway" | "client";

/** @param index counts from 0 */
export function superNodeParty(index: number): SuperNodeParty {
  return index === 0 ? "supernode" : `supernode-${index + 1}`;
}

const names: Partial<Record<Party, string>> = {
  supernode: "the SuperNode",
  gateway: "the S3 gateway",
  client: "the client",
};

export function partyName(party: Party): string {
  if (typeof party === "number") return `DataNode ${party}`;
  return names[party] ?? party.replace("supernode-", "SuperNode ");
}
