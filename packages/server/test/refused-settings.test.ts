import { expect, test } from "@jest/globals";
import { checkSettings, environmentName, parseSettings } from "@quorumfs/service/settings";
import { checkRoles } from "../src/check-roles.js";
import { serverConfigOf } from "../src/config.js";
import { flags } from "../src/flags.js";

async function refusalOf(environment): Promise<string | undefined> {
  const configOf = (values) => checkRoles(serverConfigOf(values, { name: "n1", addresses: [] }));
  const binary = { name: "server", description: "", version: "", settings: flags, examples: [] };
  try {
    checkSettings(flags, await parseSettings(binary, [], environment), configOf);
    return undefined;
  } catch (error) {
    return error.message;
  }
}

test("whichever variable is refused, the message names it, and no other", async () => {
  let refused = 0;
  for (const name of Object.keys(flags).map(environmentName)) {
    for (const value of ["no such/value!", "-1"]) {
      const message = await refusalOf({ QUORUMFS_ZONE: "a", [name]: value });
      if (message === undefined) continue;
      refused += 1;
      expect(message).toContain(name);
      if (name !== "QUORUMFS_ZONE") expect(message).not.toContain("QUORUMFS_ZONE");
    }
  }
  expect(refused).toBeGreaterThan(80);
});

test("no setting is named like a variable of a Kubernetes Service, other than its port", () => {
  expect(Object.keys(flags).filter((flag) => /service-(host|port)|port-\d/.test(flag))).toEqual([]);
});
