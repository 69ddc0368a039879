import { QuorumError, withWrittenAllow } from "@quorumfs/core";
import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { splitPair } from "../options/grant-options.js";
import { factBlock } from "../output/access-text.js";
import { tableText } from "../output/table.js";
import { Reported } from "../transfer/for-each-file.js";

const check = command({
  names: ["check"],
  operands: "<who> <action> [resource]",
  shape: "WHO ACTION [BUCKET[/PATH]]",
  completes: ["key", "text", "remote"],
  describe: "Show whether a request would be allowed, and which statement decides",
  details:
    "WHO is a user, a service account, a role, anonymous, or group/NAME. ACTION is like s3:GetObject, or just GetObject.\n" +
    "Nothing is read or written. Exit code 8: the request would be refused.",
  options: {
    // Not `--context`, which names the cluster.
    with: {
      type: "string",
      array: true,
      describe: "Value of a condition key, as KEY=VALUE; repeatable",
      requiresArg: true,
    },
  },
  canBeSilent: true,
  examples: [
    ["$0 access check alice GetObject docs/plan.pdf --with aws:SourceIp=10.1.2.3", "From this address"],
    ["$0 access check sso ListBucket docs --with jwt:groups=employees", "For a person with this claim"],
  ],
  async run({ operands: [who = "", action = "", resource], values }, context) {
    const pairs = (values.with ?? []).map((pair) => splitPair(pair, { at: "first", usage: "--with as KEY=VALUE" }));
    const question = { who, action, resource, context: Object.fromEntries(pairs) };
    const answer = await (await context.cluster()).access.check(question, operationOptions(context));
    const text = factBlock(answer.allowed ? "allowed" : "refused", [
      ["reason", answer.reason],
      ["statement", answer.statement],
    ]);
    await context.printer.one(answer, text);
    if (!answer.allowed) throw new Reported(new QuorumError({ code: "permission_denied", message: answer.reason }));
  },
});

const who = command({
  names: ["who"],
  operands: "<bucket>",
  shape: "BUCKET",
  completes: ["bucket"],
  describe: "List the groups and keys that can reach a bucket",
  details: "A row is restricted if a condition, a pattern, a Deny or a limit takes something away; see access check.",
  options: {},
  examples: [["$0 access who docs", "What anonymous may do by the bucket's policy, everybody may"]],
  async run({ operands: [bucket = ""] }, context) {
    const reach = await (await context.cluster()).access.reach(bucket, operationOptions(context));
    const entries = reach.map(withWrittenAllow);
    const rows = entries.map((one) => [
      one.who,
      one.allow.join("  "),
      one.restricted ? "yes" : "no",
      one.sources.join(", "),
    ]);
    await context.printer.list(entries, () => tableText(["WHO", "AT MOST", "RESTRICTED", "FROM"], rows));
  },
});

export const access = group({
  name: "access",
  describe: "Explain who may do what",
  commands: [check, who],
});
