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

const confirmationRows = [
  [
    "a change of a bucket's access waits for the gateways",
    "supernode/src/gateways/gateway-list.ts",
    "view.revision >= revision",
    "true",
    /before a gateway has it/,
  ],
  [
    "a public access block takes the bucket out of the rules of anonymous",
    "supernode/src/access/public-blocks.ts",
    "!blockedBuckets.includes(parseAccessRule(rule).bucket)",
    "true",
    /opens a blocked bucket/,
  ],
  [
    "a service account is revoked with its user",
    "core/src/access/access-keys.ts",
    "Math.max(ownMs, this.#revokedAtMs(parent))",
    "ownMs",
    /has outlived/,
  ],
] as const;

export const mutants: Mutant[] = (
  [
    ["through the DataNodes", rows],
    ["only when the gateways have it", confirmationRows],
  ] as const
).flatMap(([story, some]) =>
  some.map(([rule, file, find, replace, failure]) => ({ rule, story, file, find, replace, failure })),
);
