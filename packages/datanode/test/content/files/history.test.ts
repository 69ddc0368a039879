import { expect, test } from "@jest/globals";
import { blockOf, entryPath, noop, QuorumError, withBlock } from "@quorumfs/core";
import { VersionHistory } from "../../../src/content/files/history.js";

const aliasOf = (id) => `imported-version-${id}`;

/** A file whose versions have the ids from 1 to 800. */
function importedFile() {
  const entries = new Map();
  const cost = { reads: 0, listed: 0 };
  let head;
  const add = (alias) => {
    const id = blockOf(head).id + 1;
    if (head) entries.set(entryPath("a", id - 1), head);
    head = { kind: "live", attributes: withBlock([], { id, revision: id, alias, aliasesBelow: 1 }) };
  };
  for (let id = 1; id <= 800; id += 1) add(aliasOf(id));
  const read = ({ path }, done) => {
    cost.reads += 1;
    const value = path === "a" ? head : entries.get(path);
    done(value ? undefined : new QuorumError({ code: "not_found", message: "" }), value && { value });
    return noop;
  };
  const list = ({ query: { after, limit }, until = "b" }, done) => {
    const paths = [...entries.keys()].filter((path) => path > after && path <= until).sort();
    const files = paths.slice(0, limit).map((path) => ({ path, value: entries.get(path) }));
    cost.listed += files.length;
    done(undefined, { files, nextAfter: paths.length > limit ? files.at(-1).path : "" });
    return noop;
  };
  const history = new VersionHistory({ coordinator: { read }, lister: { list } });
  async function find(name) {
    Object.assign(cost, { reads: 0, listed: 0 });
    const file = { bucket: { id: 1, versioning: "enabled" }, path: "a" };
    const found = await history.version(file, name, { signal: new AbortController().signal });
    return { id: found && blockOf(found.value).id, ...cost };
  }
  return { add, find, purge: (id) => entries.delete(entryPath("a", id)) };
}

test("after one listing, each imported id of a file costs what our own ids cost", async () => {
  const { find } = importedFile();
  expect(await find(aliasOf(700))).toMatchObject({ id: 700 });
  for (const id of [1, 400, 799, 800]) expect(await find(aliasOf(id))).toEqual(await find(id));
});

test("after further writes, only the new versions are listed", async () => {
  const { add, find } = importedFile();
  await find(aliasOf(1));
  add(undefined);
  expect(await find(aliasOf(2))).toEqual({ id: 2, reads: 2, listed: 1 });
  expect(await find(aliasOf(2))).toEqual({ id: 2, reads: 2, listed: 0 });
});

test("an id stands for the newest version that has it now, whatever an earlier listing has shown", async () => {
  const { add, find, purge } = importedFile();
  await find(aliasOf(1));
  add(aliasOf(5));
  add(undefined);
  for (const id of [801, 5]) {
    expect(await find(aliasOf(5))).toMatchObject({ id });
    purge(id);
  }
  expect(await find(aliasOf(5))).toMatchObject({ id: undefined });
});
