import { expect, test } from "@jest/globals";
import { changedFields, editedCopy } from "../../../web/src/ui/changes.js";
import { displayName, nameOfDisplayed } from "../../../web/src/ui/display-name.js";

test("a form's changes are the fields that differ, including those that were removed", () => {
  const changes = changedFields({ same: [1], changed: 1, removed: 1 }, { same: [1], changed: 2, added: 1 });
  expect(changes).toStrictEqual({ changed: 2, removed: undefined, added: 1 });
});

test("an edited copy keeps what the form does not show, or would write in another way", () => {
  const form = { origin: "https://a", methods: ["GET"], days: 1 };
  const edited = editedCopy({ origin: "https://a/", methods: ["GET"], days: 1, id: "x" }, () => ({ ...form }));
  Object.assign(form, { methods: ["PUT"], days: undefined });
  expect(edited()).toStrictEqual({ origin: "https://a/", methods: ["PUT"], id: "x" });
});

test.each(["a\tb\u202e", "C:\\u0041"])("the name %j is found again from what the page shows", (name) =>
  expect(nameOfDisplayed(displayName(name))).toBe(name),
);
