import { randomUUID } from "node:crypto";
import { describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { ClusterSecret } from "@quorumfs/security";
import { serveHttp } from "@quorumfs/service/http";
import { askPeer, handshakePath, handshakeRoute } from "../src/adapters/handshake.js";
import { portOffsets } from "../src/config.js";
import { foundingObstacle } from "../src/founding.js";

const peers = ["a:7000", "b:7000", "c:7000"];
const [a, b, c] = peers.map((address) => ({ address, peers, isEmpty: true, clusterId: "" }));
const silent = ({ address }) => ({ address, failure: "does not answer" });

describe("founding", () => {
  test("the first peer founds the cluster when all others are empty", () => {
    expect(foundingObstacle(a, [b, c])).toBeUndefined();
  });

  test("a machine that is not the first peer never founds a cluster", () => {
    expect(foundingObstacle(b, [a, c])).toBe("the first peer to found the cluster: a:7000");
    expect(foundingObstacle({ ...a, address: "d:7000" }, [a, b, c])).toContain("is not one of --peers");
  });

  test("a majority of empty machines is not enough, because one that does not answer may have all the data", () => {
    expect(foundingObstacle(a, [b, silent(c)])).toContain("c:7000 does not answer");
  });

  test("a first peer that has lost its disk waits for the cluster of the others", () => {
    expect(foundingObstacle(a, [b, { ...c, isEmpty: false }])).toContain("cluster: c:7000 belongs to it");
  });

  test("two machines that each list themselves first do not found a cluster", () => {
    const other = { ...b, peers: ["b:7000", "a:7000", "c:7000"] };
    expect(foundingObstacle(a, [other, c])).toContain("b:7000 has other --peers");
    expect(foundingObstacle(other, [a, c])).toContain("a:7000 has other --peers");
  });
});

describe("the handshake", () => {
  const secret = new ClusterSecret(randomUUID(), "test");

  async function answerOf(routeFor) {
    let address = "";
    const route = routeFor(() => ({ ...a, address }));
    await using http = await serveHttp({
      host: "127.0.0.1",
      port: 0,
      routes: { [handshakePath]: route },
      log: silentLog,
    });
    const peer = { host: "127.0.0.1", port: http.port - portOffsets.server };
    address = `${peer.host}:${peer.port}`;
    return await askPeer(peer, secret);
  }

  test("returns the state of a peer with the same secret", async () => {
    expect(await answerOf((state) => handshakeRoute(secret, state))).toMatchObject({ isEmpty: true, peers });
  });

  test("rejects a peer with another secret", async () => {
    const other = new ClusterSecret(randomUUID(), "test");
    expect(await answerOf((state) => handshakeRoute(other, state))).toMatchObject({ failure: "has another secret" });
  });

  test("rejects a replayed answer", async () => {
    const earlier = new URL("http://peer/?challenge=earlier");
    const replay = (state) => (request, response) => handshakeRoute(secret, state)(request, response, earlier);
    expect(await answerOf(replay)).toHaveProperty("failure");
  });

  test("does not let one machine answer for another", async () => {
    expect(await answerOf(() => handshakeRoute(secret, () => b))).toMatchObject({ failure: "is answered by b:7000" });
  });
});

test("a secret always derives the same key, whatever its line ending", () => {
  const key = { accessKey: "QFS79D5BBE0C0E38D8E6", secretKey: "ace6e701bd706a5155ea08b1e77eecfaba7a20ee" };
  for (const ending of ["", "\n", "\r\n"]) expect(new ClusterSecret("x".repeat(32) + ending, "test").key).toEqual(key);
  expect(() => new ClusterSecret("password", "the file")).toThrow("at least 32 characters");
});
