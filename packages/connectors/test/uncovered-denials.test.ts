import { expect, test } from "@jest/globals";
import { leavesUncovered } from "../src/uncovered-denials.js";

const arns = (text: string) => text.split(" ").map((one) => (one === "*" ? one : `arn:aws:s3:::${one}`));
const placeOf = (text: string) => ({ bucket: text.replace(/\/.*/, ""), prefix: text.replace(/^[^/]*\/?/, "") });

test.each([
  [{ Resource: "pay/*" }, "pay", "old", true],
  [{ Resource: "pay/*" }, "pay", "pay", false],
  [{ Resource: "other/*" }, "pay", "old", false],
  [{ Resource: "*" }, "pay", "old", false],
  [{ Resource: "pay*" }, "pay", "pay-old", false],
  [{ Resource: "pay/x/* old/*" }, "pay", "old", false],
  [{ Resource: "pay/x/* */tmp/*" }, "pay", "old", true],
  [{ Resource: "*/tmp/*" }, "pay", "old", false],
  [{ Resource: "home-${aws:username}/*" }, "home-ada", "old", true],
  [{ Resource: "home-${aws:username}/*" }, "home-ada", "home-ada", false],
  [{ Resource: "pay/x/*" }, "pay/y/", "old", false],
  [{ Resource: "pay/x/*" }, "pay/x/", "pay/z/", true],
  [{ Resource: "pay/*.key old/*.pem" }, "pay/x/", "old", true],
  [{ Resource: "pay/*", Action: "s3:DeleteObject" }, "pay", "old", false],
  [{ Resource: "pay", Action: "s3:List*" }, "pay", "old", true],
  [{ NotResource: "docs docs/*" }, "pay", "old", false],
  [{ NotResource: "old old/*" }, "pay", "old", true],
  [{ NotResource: "pay pay/*" }, "pay", "old", false],
  [{ NotResource: "pay/open/*" }, "pay", "old", false],
  [{ NotResource: "home-${aws:username}/*" }, "pay", "home-ada", true],
])("a Deny of %j, with a copy of %s in %s, leaves something uncovered: %s", (given, from, to, expected) => {
  const elements = Object.entries(given).map(([name, text]) => [name, name === "Action" ? text : arns(text)]);
  const policy = JSON.stringify({ Statement: { Effect: "Deny", Action: "s3:*", ...Object.fromEntries(elements) } });
  expect(leavesUncovered({ from: policy, to: policy }, { from: placeOf(from), to: placeOf(to) })).toBe(expected);
});
