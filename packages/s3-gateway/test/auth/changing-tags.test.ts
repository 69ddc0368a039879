import { expect, test } from "@jest/globals";
import { compilePolicy, s3TagsAttribute } from "@quorumfs/core";
import { RequestAccess } from "../../src/auth/authorize.js";
import { deleteObjectTagging, getObjectTagging } from "../../src/objects/object-tagging.js";
import { getObject, headObject } from "../../src/objects/read-object.js";
import { Call } from "../../src/operations/call.js";

const Condition = { StringEquals: { "s3:ExistingObjectTag/level": "open" } };
const text = JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:*", Resource: "*", Condition } });
const identity = { kind: "key", name: "app", rules: [], policies: [compilePolicy(text, { title: "" })] };

test.each([
  ["GetObject", "s3:GetObject", getObject],
  ["HeadObject", "s3:GetObject", headObject],
  ["GetObjectTagging", "s3:GetObjectTagging", getObjectTagging],
  ["DeleteObjectTagging", "s3:DeleteObjectTagging", deleteObjectTagging],
])(
  "%s is refused if a forbidden object takes the place of the one that it was admitted for",
  async (name, permission, run) => {
    let tags = "level=open";
    const find = async () => ({ file: { attributes: { [s3TagsAttribute]: tags } }, content: Buffer.alloc(0) });
    const cached = () => ({ statements: [] });
    const context = {
      fs: { stat: find, read: find },
      buckets: { find: () => ({ name: "box" }) },
      settings: { peek: cached, of: cached },
      clock: { wallMs: () => 0 },
    };
    const request = { address: { bucket: "box", key: "a" }, head: { query: [] }, headers: {} };
    const access = new RequestAccess(context, identity, {}, () => undefined);
    await access.admit({ ...request, operation: { name, permission } });
    tags = "level=secret";
    await expect(run(new Call({ ...request, context, access, signal: () => undefined }))).rejects.toMatchObject({
      code: "AccessDenied",
    });
  },
);
