import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "@jest/globals";
import { formatLogin, loginPath, parseLogin, type QuorumFs, storeLogin } from "@quorumfs/client";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { followSuperNodes } from "../../src/adapters/logins.js";

test("adding a SuperNode to a stored login keeps a renewal that another process has written meanwhile", async () => {
  const directory = await temporaryDirectory("quorumfs-logins-");
  process.env.XDG_CONFIG_HOME = directory.path;
  try {
    const endpoints = ["127.0.0.1:1", "127.0.0.1:2"];
    const loginWith = (ticket: string) => ({
      ...{ endpoints: endpoints.slice(0, 1), clusterId: "c", authority: "pem" },
      session: { role: "sso", person: "alice", expiresAtMs: 1, ticket },
    });
    const [path] = await storeLogin(loginWith("used up"));
    const known = () => {
      writeFileSync(path, formatLogin(loginWith("renewed")));
      return endpoints;
    };
    await followSuperNodes({ superNodes: { known } } as unknown as QuorumFs, loginWith(""), {});
    for (const file of endpoints.map(loginPath))
      expect(parseLogin(readFileSync(file, "utf8"), file)).toMatchObject({ endpoints, session: { ticket: "renewed" } });
  } finally {
    await directory.remove();
  }
});
