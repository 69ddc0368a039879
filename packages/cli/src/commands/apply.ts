import { ignore } from "@quorumfs/core";
import { readText } from "../adapters/read-text.js";
import { command } from "../command.js";
import { operationOptions } from "../context.js";
import { noteLastingAccounts, noteUnconfirmed } from "../output/access-change.js";
import type { Step } from "../declare/step.js";

/** Loaded on demand, so that other commands do not wait for the YAML library. */
const loadDeclarationModule = () => import("../declare/declaration.js");

/** The lifecycle rules of one bucket may take 2 MiB. */
const fileBytesMax = 16 * 1024 * 1024;

export const apply = command({
  names: ["apply"],
  operands: "<file>",
  shape: "FILE",
  describe: "Create and change buckets, keys, groups, policies and roles so that they match a YAML or JSON file",
  details:
    "A file that grants access needs a name, which no other file has. Access ends when it leaves the last file that\n" +
    "declares it: a key is then disabled. All else stays as it is. - reads standard input.\n\n" +
    "name: shop\n" +
    "buckets:\n" +
    "- {name: app, versioning: on, quota: 500GiB}\n" +
    "keys:\n" +
    '- {name: app, allow: ["all:app"], secretKey: {env: APP_SECRET}}',
  options: {
    "dry-run": { type: "boolean", default: false, describe: "Only show what would change" },
    prune: {
      type: "boolean",
      default: false,
      describe:
        "Also delete the keys, groups, policies and roles that no file declares, and the empty buckets and settings that this one lacks",
    },
  },
  examples: [
    ["$0 apply buckets.yaml --dry-run", "Check the file, and show what would change"],
    ["$0 apply buckets.yaml", "Make these changes"],
  ],
  async run({ operands: [file = ""], values: { "dry-run": dryRun, prune } }, context) {
    const [{ plan }, { readDeclaration }, { readClaims, recordEnd, recordStart }] = await Promise.all([
      loadDeclarationModule(),
      import("../declare/sections.js"),
      import("../declare/file-record.js"),
    ]);
    const declaration = await readDeclaration(await readText(file, context.terminal, fileBytesMax), {
      ...context,
      file,
    });
    const cluster = { fs: await context.cluster(), options: operationOptions(context) };
    const claims = await readClaims(cluster, declaration.name);
    const note = (text: string) => context.printer.note(`quorumfs: ${text}`);
    const steps = await plan(declaration, { ...cluster, prune, claims, note });
    if (!dryRun && steps.length > 0) await recordStart(cluster, declaration, claims);
    const rows = context.printer.rows<Outcome>({ line: (outcome) => outcomeText(outcome, dryRun) });
    try {
      for (const step of steps) {
        const { action, kind, name, fields = [], entry } = step;
        const pair = dryRun
          ? undefined
          : await step.run().catch((thrown: unknown) => Promise.reject(entry.withLocation(thrown)));
        await rows.add({ action, kind, name, fields, ...(pair ?? {}) });
      }
    } finally {
      await rows.end();
    }
    // A caller that may only look can still check that the cluster matches.
    const recorded = dryRun ? undefined : recordEnd(cluster, declaration);
    await (steps.length === 0 ? recorded?.catch(ignore("permission_denied")) : recorded);
    const changesRights = steps.some(({ action, kind }) => action !== "create" && accessKinds.includes(kind));
    const withNewSecret = steps.filter(({ action, fields }) => action === "change" && fields?.includes("secretKey"));
    if (!dryRun)
      await noteLastingAccounts(
        context,
        withNewSecret.map(({ name }) => name),
      );
    if (changesRights && !dryRun) await noteUnconfirmed(context);
    if (steps.length === 0 && context.printer.format === "table") await context.printer.one({}, "nothing to change");
  },
});

const accessKinds: readonly Step["kind"][] = ["key", "group", "policy", "role"];

type Outcome = Required<Omit<Step, "entry" | "run">> & { readonly accessKey?: string; readonly secretKey?: string };

function outcomeText({ action, kind, name, fields, accessKey, secretKey }: Outcome, dryRun: boolean): string {
  const line = `${dryRun ? `would ${action}` : `${action}d`} ${kind} ${name}`;
  if (secretKey) return `${line}\n  access key    ${accessKey}\n  secret key    ${secretKey} (not shown again)`;
  return fields.length === 0 ? line : `${line}: ${fields.join(", ")}`;
}

export const exportCommand = command({
  names: ["export"],
  operands: "",
  shape: "",
  describe: "Print the cluster's buckets, keys, groups, policies and roles as a file for apply, without secrets",
  options: {
    keys: {
      type: "boolean",
      default: true,
      describe: "Include keys, groups, policies and roles, which needs the operate right",
    },
  },
  examples: [
    ["$0 export > cluster.yaml", "As YAML; -o json gives JSON"],
    ["$0 export --no-keys", "Only the buckets"],
  ],
  async run({ values }, context) {
    const { describe } = await loadDeclarationModule();
    const cluster = { fs: await context.cluster(), options: operationOptions(context) };
    const { value, yaml } = await describe(cluster, { withKeys: values.keys });
    await context.printer.document(value, yaml);
  },
});
