import { notFound } from "@quorumfs/core";

type Kind = "policy" | "group" | "role";

/** @throws QuorumError `not_found` */
export function findNamed<Item extends { readonly name: string }>(
  items: readonly Item[],
  kind: Kind,
  name: string,
): Item {
  const item = items.find((candidate) => candidate.name === name);
  if (item) return item;
  throw notFound(`there is no ${kind} ${JSON.stringify(name)}; \`quorumfs ${kind} list\` shows all`);
}
