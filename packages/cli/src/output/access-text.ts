import type { AccessKeyInfo, KeyGrants, RevocationResult } from "@quorumfs/client";
import { type KnownNodes, nodeName } from "./node-name.js";
import type { Printer } from "./printer.js";
import { printable, timeText } from "./wording.js";

/** A label with its values, each of which gets a line. */
export type Fact = readonly [label: string, values: string | readonly string[] | undefined];

export function factBlock(title: string, facts: readonly Fact[]): string {
  const lines = facts.flatMap(([label, values = []]) =>
    [values].flat().map((value) => `  ${label.padEnd(13)} ${printable(value)}`),
  );
  return [printable(title), ...lines].join("\n");
}

export function keyFacts({ allow, groups, policies, parent, limit, expiresAt }: AccessKeyInfo): Fact[] {
  return [
    ["allowed", allow],
    ["group", groups],
    ["policy", policies],
    ["parent", parent],
    ["limit", limit?.replace(/\s*\n\s*/g, " ").trim()],
    ["expires", expiresAt && timeText(expiresAt)],
  ];
}

/** Where the rights of a key or a group come from, for a table's cell. */
export function grantsText(holder: KeyGrants & { readonly allow: readonly string[] }): string {
  const { allow, groups = [], policies = [], parent, limit } = holder;
  const sources = [
    ...allow,
    ...groups.map((name) => `group ${name}`),
    ...policies.map((name) => `policy ${name}`),
    ...(parent ? [`parent ${parent}`] : []),
  ];
  return [...sources, ...(limit ? ["(with a limit)"] : [])].join("  ") || "-";
}

export function noteUnreached(printer: Printer, { unreached }: RevocationResult, known: KnownNodes): void {
  if (unreached.length === 0) return;
  const names = unreached.map((node) => (node === 0 ? "the SuperNode" : nodeName(known, node))).join(", ");
  printer.note(`Not reached: ${names}. They will learn of the revocation from other nodes, or when they are back.`);
}
