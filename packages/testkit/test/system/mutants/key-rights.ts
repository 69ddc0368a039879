import type { Mutant } from "./mutant.js";

const [rights, client] = ["service/src/access/key-rights.ts", "client/src/admin/revocation.ts"];

const rows = [
  ["rights have no secrets", rights, 'secretKey: "", ', "", /a secret is passed on/],
  [
    "a secret belongs to one creation of its pair",
    rights,
    "pair.createdAtMs !== credential.createdAtMs",
    "false",
    /a replaced secret works/,
  ],
  [
    "only later rights are adopted",
    "service/src/access/cached-access-keys.ts",
    "rights.revision <= this.rightsRevision",
    "false",
    /have come back/,
  ],
  ["a SuperNode in reach counts for more", client, "!(await control.channel.reachesLeader())", "true", /has overruled/],
  ["a later view comes the same way", client, "adoptView(cluster);", ";", /the Deny is known/],
  ["the command offers the rights", client, "if (!rights) return", "return", /the deleted key is refused/],
  [
    "DataNodes offer them to each other",
    "datanode/src/cluster/access/rights-exchange.ts",
    "theirs < due",
    "false",
    /the deleted key is refused/,
  ],
  [
    "only a confirmation counts",
    "supernode/src/access/key-confirmations.ts",
    "watcher.revision >= revision",
    "true",
    /is not named/,
  ],
] as const;

export const mutants: Mutant[] = rows.map(([rule, file, find, replace, failure]) => ({
  rule,
  story: "through the DataNodes",
  file,
  find,
  replace,
  failure,
}));
