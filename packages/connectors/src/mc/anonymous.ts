/** `mc anonymous`, which was once `mc policy`. It edits the bucket's policy, and keeps other statements. */
import {
  invalidArgument,
  isForEverybody,
  isRecord,
  listOf,
  supportingActions,
  withoutPublicFolder,
} from "@quorumfs/core";
import { decodeText } from "@quorumfs/platform";
import { S3Refusal } from "../s3/s3-refusal.js";
import { print, readSmallLocal } from "./adapters/local.js";
import type { Invocation, McCommand } from "./command.js";
import { recordOf, type Remote } from "./remote.js";

type Statement = Readonly<Record<string, unknown>>;
type Scope = Pick<Remote, "bucket" | "key">;

const policyBytesMax = 1024 * 1024;
const query = { policy: "" };
const permissions = ["private", "none", "download", "upload", "public"];
const writing = ["s3:AbortMultipartUpload", "s3:DeleteObject", "s3:ListMultipartUploadParts", "s3:PutObject"];

const namesOf = (verb: string) => [`anonymous ${verb}`, `policy ${verb}`];

export const anonymousCommands: readonly McCommand[] = [
  {
    names: namesOf("set"),
    operands: "private|download|upload|public ALIAS/BUCKET[/PREFIX]",
    run: ([permission = "", operand = ""], mc) => setPermission(permission, operand, mc),
  },
  {
    names: namesOf("get"),
    operands: "ALIAS/BUCKET[/PREFIX]",
    async run([operand], mc) {
      const remote = await mc.remote(operand, "bucket");
      const permission = permissionOf(statementsOf(await policyOf(remote)), remote);
      await mc.say(`Access permission for \`${operand}\` is \`${permission}\``, { bucket: operand, permission });
    },
  },
  {
    names: namesOf("set-json"),
    operands: "FILE ALIAS/BUCKET",
    async run([file = "", operand], mc) {
      await (await mc.bucket(operand)).connection.call({ method: "PUT", query, body: await readPolicy(file) });
      await mc.say(`Access permission for \`${operand}\` is set from \`${file}\``, { bucket: operand });
    },
  },
  {
    names: namesOf("get-json"),
    operands: "ALIAS/BUCKET",
    run: async ([operand], mc) => print(`${JSON.stringify(await policyOf(await mc.bucket(operand)))}\n`),
  },
];

export async function readPolicy(file: string): Promise<Buffer> {
  const bytes = await readSmallLocal(file, policyBytesMax);
  return Buffer.from(decodeText(bytes, file));
}

async function setPermission(permission: string, operand: string, mc: Invocation): Promise<void> {
  if (!permissions.includes(permission))
    throw invalidArgument(`the permission must be one of ${permissions.join(", ")}`);
  const remote = await mc.remote(operand.replace(/\*$/, ""), "bucket");
  const policy = await policyOf(remote);
  const kept = withoutPublicFolder(statementsOf(policy), { bucket: remote.bucket, prefix: remote.key });
  const all = [...kept, ...statementsFor(permission, remote)];
  const Statement = [...new Map(all.map((statement) => [JSON.stringify(statement), statement])).values()];
  const body = Buffer.from(JSON.stringify({ Version: "2012-10-17", ...policy, Statement }));
  await remote.connection.call(Statement.length > 0 ? { method: "PUT", query, body } : { method: "DELETE", query });
  const shown = permissionOf(Statement, remote);
  await mc.say(`Access permission for \`${operand}\` is set to \`${shown}\``, { bucket: operand, permission: shown });
}

function policyOf(remote: Remote): Promise<Statement> {
  return remote.read({ method: "GET", query }).then(recordOf, (thrown: unknown) => {
    if (S3Refusal.of(thrown)?.code === "NoSuchBucketPolicy") return {};
    throw thrown;
  });
}

function statementsOf(policy: Statement): Statement[] {
  return listOf(policy["Statement"]).filter(isRecord);
}

function statementsFor(permission: string, scope: Scope): Statement[] {
  const [reads, writes] = ["download", "upload"].map((one) => permission === one || permission === "public");
  const allow = (Action: readonly string[], resource: string, more = {}): Statement[] =>
    Action.length > 0 ? [{ Effect: "Allow", Principal: { AWS: ["*"] }, Action, Resource: [resource], ...more }] : [];
  const { bucketArn, objectsArn } = arnsOf(scope);
  const lists = reads ? ["s3:ListBucket"] : [];
  const ofPrefix = { Condition: { StringEquals: { "s3:prefix": [scope.key] } } };
  const common = supportingActions.slice(0, writes ? 2 : reads ? 1 : 0);
  return [
    ...allow(scope.key === "" ? [...common, ...lists] : common, bucketArn),
    ...allow(scope.key === "" ? [] : lists, bucketArn, ofPrefix),
    ...allow([...(reads ? ["s3:GetObject"] : []), ...(writes ? writing : [])], objectsArn),
  ];
}

/** As MinIO's client names it: by the longest prefix that covers the scope. */
function permissionOf(statements: readonly Statement[], scope: Scope): string {
  const { objectsArn } = arnsOf(scope);
  const open = statements.filter((one) => isForEverybody(one) && one["Condition"] === undefined);
  const [closest] = open
    .flatMap((one) => listOf(one["Resource"]).map(String))
    .filter((resource) => resource.endsWith("*") && objectsArn.startsWith(resource.slice(0, -1)))
    .sort((a, b) => b.length - a.length);
  const actions = open
    .filter((one) => listOf(one["Resource"]).includes(closest))
    .flatMap((one) => listOf(one["Action"]));
  const [reads, writes] = [actions.includes("s3:GetObject"), actions.includes("s3:PutObject")];
  if (reads || writes) return reads && writes ? "public" : reads ? "download" : "upload";
  return statements.length > 0 ? "custom" : "private";
}

function arnsOf({ bucket, key }: Scope) {
  return { bucketArn: `arn:aws:s3:::${bucket}`, objectsArn: `arn:aws:s3:::${bucket}/${key}*` };
}
