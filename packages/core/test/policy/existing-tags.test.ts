import { expect, test } from "@jest/globals";
import { allow, arn, ask, deny, policy, user } from "@quorumfs/test-support/policies";

const when = (operator) => ({ Condition: { [operator]: { "s3:ExistingObjectTag/level": "top secret" } } });
const allowing = (operator) => user({ policies: [policy(allow("s3:*", arn("box/*"), when(operator)))] });
const denying = (operator) => user({ policies: [policy(deny("s3:*", arn("box/*"), when(operator)))] }, "all:box");
const callers = [
  allowing("StringEquals"),
  allowing("StringNotEquals"),
  denying("StringEquals"),
  denying("StringNotEquals"),
];
const secret = { existing: { tags: "a=b&level=top%20secret" } };

test.each([
  ["the version has the tag", "s3:GetObject", secret, [true, false, false, true]],
  [
    "only the request has it",
    "s3:PutObjectTagging",
    { existing: { tags: "" }, facts: secret.existing },
    [false, true, true, false],
  ],
  [
    "it has two values",
    "s3:GetObject",
    { existing: { tags: "level=top+secret&level=open" } },
    [false, false, false, false],
  ],
  ["nobody has looked", "s3:GetObjectVersionAcl", { isPartial: true }, [false, false, false, false]],
  ["the tags are checked later", "s3:GetObject", { existing: "later" }, [true, true, true, true]],
  ["the action has no such key", "s3:DeleteObject", secret, [false, true, true, false]],
])("conditions on a stored tag, if %s", (_, action, request, expected) => {
  expect(callers.map((caller) => ask(caller, action, "box/a", request).outcome === "allowed")).toEqual(expected);
});
