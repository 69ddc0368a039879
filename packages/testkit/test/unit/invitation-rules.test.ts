/** The rules for invitations to a local socket (protocol/content.md, "Bulk connections"): with and without each rule. */
import { EventEmitter, once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { loadPatched } from "../patched-sources.js";

const file = "platform/src/adapters/socket-invitations.ts";
const [ofCaller, ofServer] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];

/** rpc's `local-sockets.test.ts` has real TLS connections. */
const tlsConnection = () =>
  Object.assign(new EventEmitter(), {
    localAddress: "127.0.0.1",
    remoteAddress: "127.0.0.1",
    exportKeyingMaterial: () => Buffer.concat([ofCaller, ofServer]),
  });

const rules = [
  {
    name: "a client trusts only the listener that knows the second secret",
    without: { file, find: "timingSafeEqual(answer, ofServer)", replace: "true" },
    async holds({ Invitation }) {
      using directory = mkdtempDisposableSync(join(tmpdir(), "quorumfs-"));
      await using other = createServer((socket) => socket.on("error", noop).resume().write(ofCaller));
      await once(other.listen(join(directory.path, "a")), "listening");
      return !(await Invitation.accept(tlsConnection(), { directory: directory.path, id: "a" }).reaches(60_000));
    },
  },
  {
    name: "an invitation ends with its TLS connection",
    without: { file, find: "this.#open.delete(key)", replace: "key" },
    async holds({ Invitations }) {
      const [invitations, tls] = [new Invitations(), tlsConnection()];
      invitations.invite(tls, "/sockets");
      expect(invitations.find(ofCaller)?.answer).toEqual(ofServer);
      tls.emit("close");
      return invitations.find(ofCaller) === undefined;
    },
  },
];

describe.each(rules)("$name", (rule) => {
  test.each([
    ["holds", [], true],
    ["fails without its rule", [rule.without], false],
  ])("%s", async (_title, patches, expected) => {
    expect(await rule.holds(await loadPatched(file, patches))).toBe(expected);
  });
});
