import type { AccessKeyInfo, AccessKeyPairInfo, NewAccessKey } from "@quorumfs/client";
import {
  anonymousName,
  everyBucket,
  invalidArgument,
  parseAccessRule,
  parseDuration,
  QuorumError,
  withWrittenAllow,
} from "@quorumfs/core";
import { wallDate } from "@quorumfs/platform";
import { readSecret } from "../adapters/read-text.js";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { grantOptions, grantsOf } from "../options/grant-options.js";
import { parseExpiry, parseCutOff } from "../options/moment.js";
import { noteLastingAccounts, noteUnconfirmed, printAccessChange } from "../output/access-change.js";
import { factBlock, grantsText, keyFacts, noteUnreached } from "../output/access-text.js";
import { tableText } from "../output/table.js";
import { timeText } from "../output/wording.js";

const secretVariable = "AWS_SECRET_ACCESS_KEY";

const expiresOption = {
  type: "string",
  describe: "When the key stops working: a duration like 1h, a time, or never",
  requiresArg: true,
} as const;

const create = command({
  names: ["create"],
  operands: "<name>",
  shape: "NAME --allow RIGHTS:BUCKET/PATH...",
  describe: "Create an access key and print its secret, which is not shown again",
  details:
    "Rights are read, write, delete, list, purge (delete versions for good) and admin (create and delete buckets), or all.\n" +
    "The bypass right overrides a retention in governance mode, and is not part of all. BUCKET alone covers a whole bucket,\n" +
    "BUCKET/PATH that file or folder, BUCKET/PATH* all paths that begin so, and * every bucket. All else is refused.\n" +
    "In a cluster with TLS, observe:* also lets a key see nodes, events and load, and operate:* change them and the keys.\n\n" +
    "The key named anonymous is for requests without a key. It can be allowed to read and list named buckets.\n\n" +
    `To keep a key from another store, give its --access-key, and its secret in ${secretVariable} or a file.`,
  options: {
    ...grantOptions,
    parent: { type: "string", describe: "Make it a service account, with the rights of this user", requiresArg: true },
    expires: expiresOption,
    "access-key": {
      type: "string",
      describe: "Import this access key instead of generating a new one",
      requiresArg: true,
    },
    "secret-key-file": {
      type: "string",
      describe: `File with the secret of --access-key, - for standard input; default: ${secretVariable}`,
      requiresArg: true,
    },
  },
  examples: [
    ["$0 key create ci --allow read,write,list:builds/ci/", "Work with the files below builds/ci/"],
    ["$0 key create guest --allow read,list:photos --expires 1h", "A key for one hour"],
    ["$0 key create alice --group staff", "A user with the rights of a group"],
    ["$0 key create alice-laptop --parent alice --limit read-only.json", "A service account with fewer rights"],
    ["$0 key create anonymous --allow read:site", "Let everybody read the files in bucket site"],
  ],
  async run({ operands: [name = ""], values }, context) {
    const { parent, "access-key": accessKey, "secret-key-file": file } = values;
    if ((values.allow ?? values.group ?? values.policy ?? parent) === undefined)
      throw invalidArgument("key create needs --allow, --group, --policy or --parent");
    if (accessKey === undefined && file !== undefined) {
      throw invalidArgument("--secret-key-file needs the --access-key that the secret belongs to");
    }
    const importOptions =
      accessKey === undefined ? {} : { pair: { accessKey, secretKey: await secretOf(context, file) } };
    const expiresAt = parseExpiry(values.expires ?? "never", context.clock);
    const grants = await grantsOf(values, context.terminal);
    const cluster = await context.cluster();
    const key = await cluster.keys.create(name, {
      ...operationOptions(context),
      ...grants,
      // The SDK takes a key without rules only if something else is named.
      groups: grants.groups ?? (grants.allow?.length === 0 ? [] : undefined),
      parent,
      expiresAt,
      ...importOptions,
    });
    // The user supplied the secret, and may not want it in a log.
    await printNew(context, accessKey === undefined ? key : { ...key, secretKey: "" });
    await noteVoidRules(context, name, grants.allow);
  },
});

/** A rule may name a bucket that is created later, but more often the name is mistyped. */
async function noteVoidRules(context: Context, key: string, rules: readonly string[] = []): Promise<void> {
  const { buckets } = await context.cluster();
  for (const name of new Set(rules.map((rule) => parseAccessRule(rule).bucket))) {
    if (name === everyBucket) continue;
    const isMissing = await buckets.info(name, operationOptions(context)).then(
      () => false,
      (thrown: unknown) => QuorumError.from(thrown).code === "not_found",
    );
    if (isMissing) context.printer.note(`quorumfs: there is no bucket ${name}; its rule applies once it is created`);
    if (isMissing || key !== anonymousName) continue;
    const info = await buckets.settings(name, operationOptions(context)).catch(() => undefined);
    if (info?.settings.publicAccessBlock?.restrictPublicBuckets)
      context.printer.note(
        `quorumfs: bucket ${name} stays closed until \`quorumfs bucket set ${name} --block-public off\``,
      );
  }
}

async function secretOf({ environment, terminal }: Context, file: string | undefined): Promise<string> {
  if (file !== undefined) return readSecret(file, terminal);
  const secret = environment[secretVariable];
  if (secret !== undefined && secret !== "") return secret;
  throw invalidArgument(`--access-key needs its secret; set ${secretVariable}, or name a file with --secret-key-file`);
}

const set = command({
  names: ["set"],
  operands: "<name>",
  shape: "NAME",
  completes: ["key"],
  describe: "Change the rights or the expiry of an access key; its secret stays the same",
  details: "--allow, --group and --policy each replace all earlier values. What you do not name stays as it is.",
  options: { ...grantOptions, expires: expiresOption },
  canBeSilent: true,
  examples: [
    ["$0 key set ci --allow read,list:builds", "From now on it can only read"],
    ["$0 key set alice --allow none --group staff", "Only what the group may do"],
    ["$0 key set guest --expires 1d", "Another day from now, even if it has expired"],
  ],
  async run({ operands: [name = ""], values }, context) {
    const { allow, group: groups, policy, limit, expires } = values;
    if ((allow ?? groups ?? policy ?? limit ?? expires) === undefined)
      throw invalidArgument("key set needs --allow, --group, --policy, --limit or --expires");
    const expiresAt = expires === undefined ? undefined : parseExpiry(expires, context.clock);
    const grants = await grantsOf(values, context.terminal);
    const cluster = await context.cluster();
    const key = await cluster.keys.set(name, {
      ...operationOptions(context),
      ...grants,
      // The SDK clears the rules only together with a change of something else, if only an empty one.
      groups: grants.groups ?? (grants.allow?.length === 0 ? {} : undefined),
      expiresAt,
    });
    const shown = withWrittenAllow(key);
    await printAccessChange(context, shown, keyBlock(shown));
    await noteVoidRules(context, name, grants.allow);
  },
});

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List access keys and what they may do, without their secrets",
  options: {},
  examples: [["$0 key list", "All keys"]],
  async run(_input, context) {
    const cluster = await context.cluster();
    const keys = (await cluster.keys.list(operationOptions(context))).map(withWrittenAllow);
    await context.printer.list(keys, () => keyTable(keys, context.clock.wallMs()));
  },
});

function keyTable(keys: readonly AccessKeyInfo[], wallMs: number): string {
  return tableText(
    ["NAME", "ACCESS KEY", "STATE", "CREATED", "LAST USED", "ALLOWED"],
    keys.flatMap((key) => {
      const row = (pair: AccessKeyPairInfo | undefined): readonly string[] => [
        key.name,
        key.trust ? "(role)" : (pair?.accessKey ?? "none"),
        stateText(key, pair, wallMs),
        timeText((pair ?? key).createdAt),
        key.lastUsedAt ? timeText(key.lastUsedAt) : "-",
        grantsText(key),
      ];
      return key.pairs.length === 0 ? [row(undefined)] : key.pairs.map(row);
    }),
  );
}

function stateText({ enabled, expiresAt }: AccessKeyInfo, pair: AccessKeyPairInfo | undefined, wallMs: number): string {
  if (!enabled) return "disabled";
  if (expiresAt && expiresAt.getTime() <= wallMs) return "expired";
  return pair?.expiresAt ? `until ${timeText(pair.expiresAt)}` : "enabled";
}

const disable = command({
  names: ["disable"],
  operands: "<name>",
  shape: "NAME",
  completes: ["key"],
  describe: "Refuse requests with an access key until it is enabled",
  options: {},
  canBeSilent: true,
  examples: [["$0 key disable ci", "Takes effect within a second"]],
  async run({ operands: [name = ""] }, context) {
    const cluster = await context.cluster();
    const key = withWrittenAllow(await cluster.keys.disable(name, operationOptions(context)));
    await printAccessChange(context, key, `access key ${key.name} disabled`);
  },
});

const enable = command({
  names: ["enable"],
  operands: "<name>",
  shape: "NAME",
  completes: ["key"],
  describe: "Accept requests with a disabled access key again",
  options: {},
  canBeSilent: true,
  examples: [["$0 key enable ci", "Its secret is the same as before"]],
  async run({ operands: [name = ""] }, context) {
    const cluster = await context.cluster();
    const key = withWrittenAllow(await cluster.keys.enable(name, operationOptions(context)));
    await context.printer.one(key, `access key ${key.name} enabled`);
  },
});

const remove = command({
  names: ["delete", "rm"],
  operands: "<name>",
  shape: "NAME",
  completes: ["key"],
  describe: "Delete an access key and its service accounts; requests with them are refused from then on",
  options: {},
  canBeSilent: true,
  examples: [["$0 key delete ci", "Cannot be undone; key disable can"]],
  async run({ operands: [name = ""] }, context) {
    const cluster = await context.cluster();
    const keys = await cluster.keys.list(operationOptions(context));
    const serviceAccounts = keys.flatMap((key) => (key.parent === name ? key.name : []));
    await cluster.keys.delete(name, operationOptions(context));
    const others = serviceAccounts.length === 0 ? "" : `, with its service accounts ${serviceAccounts.join(", ")}`;
    await printAccessChange(context, { name, deleted: true, serviceAccounts }, `access key ${name} deleted${others}`);
  },
});

const revoke = command({
  names: ["revoke"],
  operands: "<name>",
  shape: "NAME",
  completes: ["key"],
  describe: "Permanently revoke all secrets and certificates of an access key at once, and end what it has made",
  details:
    "For a secret that has leaked. Requests that use it end within seconds, even while the SuperNode is down. The key keeps\n" +
    "its name and rules; key rotate gives it a new secret. Its service accounts are revoked too. Other keys that it has\n" +
    "created, or given a secret or a certificate, are disabled, unless it is the key of an earlier cluster secret.",
  options: {
    since: {
      type: "string",
      describe: "Disable only the keys that it has made since then: an age like 2d, or a time; 0s: none",
      requiresArg: true,
    },
  },
  canBeSilent: true,
  examples: [
    ["$0 key revoke ci && $0 key rotate ci", "Lock the thief out, then give the programs a new secret"],
    ["$0 key revoke ada --since 2d", "An operator's key was stolen yesterday; the users that it made before stay"],
  ],
  async run({ operands: [name = ""], values: { since } }, context) {
    const madeSince = since === undefined ? undefined : wallDate(parseCutOff("since", since, context.clock));
    await using cluster = await context.connect(context.config, { connectFromCache: true });
    const { unreached, made, joined } = await cluster.keys.revoke(name, { ...operationOptions(context), madeSince });
    const text = factBlock(`access key ${name} revoked`, [
      ["also revoked", made?.revoked],
      ["disabled", made?.disabled],
      ["still works", made?.kept],
      ["suspect DataNodes", joined?.nodes.map(String)],
      ["suspect SuperNodes", joined?.superNodes],
    ]);
    await context.printer.one(
      { name, revoked: true, unreached, ...(made && { made }), ...(joined && { joined }) },
      text,
    );
    if (made)
      context.printer.note(
        `${name} has made these keys. \`quorumfs key rotate\` brings a revoked one back, and \`quorumfs key enable\` a disabled one.`,
      );
    if (joined?.nodes.length)
      context.printer.note(
        `These DataNodes may have joined with a token of ${name}, and still get files. Find them in \`quorumfs node list\`, ` +
          "and run `quorumfs node confirm ID` for each that is yours, and `quorumfs node remove ID` for the others.",
      );
    if (joined?.superNodes.length)
      context.printer.note(
        `SuperNodes at these addresses have joined with a token of ${name}, and know all secrets. If one is not yours, ` +
          "remove it, replace the authority, and rotate all keys.",
      );
    if (unreached.includes(0))
      context.printer.note(
        "Its service accounts have ended. Other keys that it has made work until a SuperNode is back. " +
          "`quorumfs doctor` then names the DataNodes that have joined with its tokens.",
      );
    if (name === anonymousName) {
      context.printer.note(
        "A policy or an ACL can still open a bucket; `quorumfs bucket set --public none` ends that.",
      );
    }
    noteUnreached(context.printer, { unreached }, cluster.layout.knownNodes());
    if (!unreached.includes(0)) await noteUnconfirmed(context);
  },
});

const rotate = command({
  names: ["rotate"],
  operands: "<name>",
  shape: "NAME",
  completes: ["key"],
  describe: "Give an access key a new secret and print it; the old one keeps working for a while",
  options: {
    grace: {
      type: "string",
      default: "24h",
      describe: "How long the old access key and secret keep working; 0s: not at all",
      requiresArg: true,
    },
  },
  examples: [
    ["$0 key rotate ci", "Clients have a day to change over"],
    ["$0 key rotate ci --grace 0s", "At once; if the old secret has leaked, use key revoke first"],
  ],
  async run({ operands: [name = ""], values }, context) {
    const graceMs = parseDuration(values.grace);
    const cluster = await context.cluster();
    const key = await cluster.keys.rotate(name, { ...operationOptions(context), graceMs });
    await printNew(context, key.trust ? { ...key, accessKey: "" } : key);
    // The newest pair comes first.
    const [, oldPair] = key.pairs;
    const old = key.trust ? "Earlier sessions work at most" : "The old secret works";
    if (oldPair?.expiresAt) context.printer.note(`${old} until ${timeText(oldPair.expiresAt)}.`);
    await noteLastingAccounts(context, [name]);
    await noteUnconfirmed(context);
  },
});

/**
 * This is the only time that a secret is shown. Empty fields are left out: the key `anonymous` has no pair, and the
 * secret of an imported key is withheld.
 */
async function printNew(context: Context, stored: NewAccessKey): Promise<void> {
  const key = withWrittenAllow(stored);
  const { name, accessKey, secretKey, ...info } = key;
  const pair = { ...(accessKey !== "" && { accessKey }), ...(secretKey !== "" && { secretKey }) };
  await context.printer.one({ name, ...pair, ...info }, keyBlock(key));
  if (secretKey !== "") context.printer.note("Save the secret key now: it is not shown again.");
}

function keyBlock(key: AccessKeyInfo & Partial<NewAccessKey>): string {
  const { name, accessKey, secretKey } = key;
  return factBlock(name, [["access key", accessKey || []], ["secret key", secretKey || []], ...keyFacts(key)]);
}

export const key = group({
  name: "key",
  aliases: ["user"],
  describe: "Create, list, change, disable, rotate, revoke and delete access keys",
  commands: [create, list, set, disable, enable, rotate, revoke, remove],
});
