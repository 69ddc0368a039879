import { expect, test } from "@jest/globals";
import { settle } from "@quorumfs/test-support/fakes";
import { QuerySlots } from "../src/state/query-slot.js";

test("a user's state queries leave a slot for another user, and all users leave one for operators", async () => {
  const slots = new QuerySlots();
  const running = [];
  const releases = [];
  for (const user of ["ann", "ann", "ann", "bob", "eve", "root"]) {
    const acquired = slots.acquire({ user, isOperator: () => user === "root" }, new AbortController().signal);
    void acquired.then((release) => [running.push(user), releases.push(release)]);
    await settle();
  }
  expect(running).toEqual(["ann", "ann", "bob", "root"]);
  for (const release of releases.splice(0)) release();
  await settle();
  expect(running.slice(4)).toEqual(["eve", "ann"]);
});
