import { describe, expect, test } from "@jest/globals";
import { nodeId } from "@quorumfs/core";
import { JoinRequest } from "@quorumfs/proto";
import { admit, type JoinView, senderOf } from "../../src/cluster/joining.js";
import type { FormerNode, Member } from "../../src/cluster/member.js";
import { silencesFor, whyTaken } from "../../src/membership/copies.js";
import type { Health } from "../../src/membership/membership.js";

function store(number: number): Uint8Array {
  return new Uint8Array(16).fill(number);
}

function member(id: number, given: Partial<Member> = {}): Member {
  return {
    id: nodeId(id),
    storeId: store(id),
    address: `host:${id}`,
    zone: "default",
    capacityBytes: 1,
    incarnation: 5,
    version: "1",
    runId: store(77),
    commits: 0,
    role: "active",
    displacedBy: 0,
    metricsAddress: "",
    clusterVersion: 0,
    certificateId: "",
    ...given,
  };
}

function view(
  members: readonly Member[],
  given: { health?: Health; layout?: number; formers?: readonly FormerNode[] } = {},
): JoinView {
  const { health = "up", layout = 1, formers = [] } = given;
  const original = { isConnected: health === "up", silentMs: health === "down" ? Infinity : 1000, ranBeside: false };
  return {
    ...{ clusterId: "c1", layout, revision: 9, members, formers, healthOf: () => health },
    whyTaken: (_member, claim) => whyTaken(original, claim, silencesFor(0)),
  };
}

function request(given: Partial<JoinRequest>): JoinRequest {
  const fresh = { storeId: store(99), runId: store(77), address: "new:1", zone: "default", incarnation: 1 };
  return JoinRequest.fromPartial({ ...fresh, ...given });
}

describe("join", () => {
  test.each([
    ["the first", [], 1],
    ["the next", [member(1), member(2)], 3],
    ["the smallest unused one", [member(1), member(4)], 2],
  ])("a node that asks for no number gets %s", (_what, members, id) => {
    expect(admit(view(members), request({})).member.id).toBe(id);
  });

  test("a node that repeats its Join after a lost answer gets the same number", () => {
    expect(
      admit(view([member(1), member(2)]), request({ storeId: store(1), incarnation: 5, address: "host:1" })).member.id,
    ).toBe(1);
  });

  test("a member's certificate is accepted only with that member's own store", () => {
    const known = view([member(1, { certificateId: "n1" })]);
    expect(admit(known, request({ storeId: store(1), incarnation: 5, address: "host:1" }), "n1").member.id).toBe(1);
    expect(() => admit(known, request({}), "n1")).toThrow("has the certificate of node 1 on host, but another store");
  });

  test("the certificate of a rolled-back member passes to its new store, unless the member is up", () => {
    const members = [member(1, { certificateId: "n1", isRolledBack: true })];
    expect(admit(view(members, { health: "down" }), request({}), "n1")).toMatchObject({
      member: { id: 2, certificateId: "n1" },
      displaced: [{ id: 1, certificateId: "", address: "host:1" }],
    });
    expect(() => admit(view(members), request({}), "n1")).toThrow("node 1 on host, which is up");
  });

  test("the certificate of a lost node is refused, before and after the node has left", () => {
    const formers = [{ id: nodeId(1), storeId: store(1), leftAtMs: 0, lostCertificateId: "n1" }];
    for (const known of [view([member(1, { certificateId: "n1", role: "lost" })]), view([], { formers })]) {
      expect(() => admit(known, request({}), "n1")).toThrow("node 1, which was declared lost");
    }
  });

  test.each([
    ["its own certificate", true, 1, "n1"],
    ["a certificate that it has got since the copy", true, 1, "new"],
    ["no certificate", false, 1, ""],
    ["another member's certificate", false, 1, "n2"],
    ["a lost node's certificate", false, 1, "n3"],
    ["a new certificate and a store that the cluster has never seen", false, 2, "new"],
  ])("a Join with %s counts as a member's: %s", (_what, isBelieved, id, certificate) => {
    const members = [member(1, { certificateId: "n1" }), member(2, { certificateId: "n2", storeId: new Uint8Array() })];
    const formers = [{ id: nodeId(3), storeId: store(3), leftAtMs: 0, lostCertificateId: "n3" }];
    const join = request({ nodeId: id, storeId: store(id), clusterId: "c1" });
    expect(senderOf(view(members, { formers }), join, certificate)?.id).toBe(isBelieved ? id : undefined);
  });

  test("a node gets the number that it asks for if that number is free or already its own", () => {
    expect(admit(view([member(1)]), request({ nodeId: 7 })).member.id).toBe(7);
    const again = request({ nodeId: 1, storeId: store(1), incarnation: 6, address: "moved:9", clusterId: "c1" });
    expect(admit(view([member(1)], { health: "down" }), again)).toEqual({
      member: member(1, { incarnation: 6, address: "moved:9", host: "moved", capacityBytes: 0, version: "" }),
      displaced: [],
    });
  });

  test("a new node takes over the address of one that is down", () => {
    const { member: admitted, displaced } = admit(
      view([member(1)], { health: "down" }),
      request({ address: "host:1" }),
    );
    expect(admitted).toMatchObject({ id: 2, address: "host:1" });
    expect(displaced).toEqual([member(1, { address: "node-1.invalid:1", displacedBy: 2 })]);
  });

  test("a swapped disk takes over the address that the old one had in the machine's former container", () => {
    const old = member(1, { address: "0123456789ab:7001", machine: "a", disk: "/data" });
    const displacedFrom = (machine: string) =>
      admit(view([old], { health: "down" }), request({ address: "ba9876543210:7001", machine, disk: "/data" }))
        .displaced;
    expect(displacedFrom("a")).toMatchObject([{ id: 1, displacedBy: 2 }]);
    expect(displacedFrom("b")).toEqual([]);
  });

  test("never reuses the number of a node that has left", () => {
    const formers = [{ id: nodeId(2), storeId: store(2), leftAtMs: 1 }];
    expect(admit(view([member(1)], { formers }), request({})).member.id).toBe(3);
  });

  test("a restart keeps a node's role, and forgets which node had taken over its address", () => {
    const known = member(1, { role: "draining", displacedBy: 7 });
    const again = request({ nodeId: 1, storeId: store(1), incarnation: 6, address: "host:1" });
    expect(admit(view([known], { health: "down" }), again).member).toMatchObject({ role: "draining", displacedBy: 0 });
  });

  test("a member whose store id is unknown adopts the one from its next Join", () => {
    const known = member(1, { storeId: new Uint8Array(0), runId: new Uint8Array(0) });
    const join = request({ nodeId: 1, incarnation: 5, address: "host:1", clusterId: "c1" });
    expect(admit(view([known]), join).member).toMatchObject({ storeId: store(99), runId: store(77) });
  });

  test.each([
    ["the store of a node that has left", request({ storeId: store(2) }), "retired", "can be stopped"],
    ["the number of a node that has left", request({ nodeId: 2 }), "number_taken", "its id cannot be used again"],
    [
      "a node that was declared lost",
      request({ nodeId: 4, storeId: store(4), incarnation: 6 }),
      "retired",
      "declared lost",
    ],
    [
      "a store with fewer commits than it has reported",
      request({ nodeId: 1, storeId: store(1), incarnation: 6, commits: 99 }),
      "rolled_back",
      "has made 100 commits",
    ],
    [
      "another run with the same number of starts",
      request({ nodeId: 1, storeId: store(1), incarnation: 5, commits: 100, runId: store(78) }),
      "rolled_back",
      "has already run start number 5",
    ],
    [
      "a store whose commits have caught up in later runs",
      request({
        nodeId: 1,
        storeId: store(1),
        incarnation: 9,
        commits: 500,
        history: { starts: [{ incarnation: 6, runId: store(6), commits: 99 }] },
      }),
      "rolled_back",
      "has only 99",
    ],
    [
      "a store that a peer has exposed",
      request({ nodeId: 1, storeId: store(1), incarnation: 6, commits: 500, wentBack: true }),
      "rolled_back",
      "went back",
    ],
  ])("permanently refuses %s", (_what, join, storeFault, message) => {
    const members = [member(1, { commits: 100 }), member(4, { role: "lost" })];
    const formers = [{ id: nodeId(2), storeId: store(2), leftAtMs: 1 }];
    const refusal = { code: "permission_denied", details: { storeFault }, message: expect.stringContaining(message) };
    expect(() => admit(view(members, { formers, health: "down" }), join)).toThrow(expect.objectContaining(refusal));
  });

  test.each([
    ["another cluster's store", request({ clusterId: "c2" }), "permission_denied", "this is cluster c1"],
    ["a node's number with another store", request({ nodeId: 1 }), "permission_denied", "has a different store"],
    [
      "a store that asks for a number other than its own",
      request({ nodeId: 3, storeId: store(1), incarnation: 6 }),
      "permission_denied",
      "belongs to node 1",
    ],
    [
      "an old copy of a store that is in use",
      request({ nodeId: 1, storeId: store(1), incarnation: 4 }),
      "unavailable",
      "never start a copy",
    ],
    [
      "a copy of a store that is in use",
      request({ nodeId: 1, storeId: store(1), incarnation: 5, address: "copy:1" }),
      "unavailable",
      "never start a copy",
    ],
    [
      "a copy of a store that is in use, and was started after it",
      request({ nodeId: 1, storeId: store(1), incarnation: 6, address: "copy:1", runId: store(78) }),
      "unavailable",
      "never start a copy",
    ],
    ["the address of a node that is up", request({ address: "host:1" }), "unavailable", "in use by node 1"],
    ["a newer layout than the SuperNode's", request({ layout: 2 }), "unavailable", "supernode reseed"],
    ["a newer revision than the SuperNode's", request({ revision: 10 }), "unavailable", "revision 10"],
    [
      "a run id of the wrong length",
      request({ runId: store(1).slice(1) }),
      "invalid_argument",
      "run id must be 16 bytes",
    ],
    ["a store id of the wrong length", request({ storeId: store(1).slice(1) }), "invalid_argument", "16 bytes"],
    ["no address", request({ address: "" }), "invalid_argument", "HOST:PORT"],
    ["a port out of range", request({ address: "host:70000" }), "invalid_argument", "HOST:PORT"],
    ["a zone with control characters", request({ zone: "a\nb" }), "invalid_argument", "zone"],
    ["no incarnation", request({ incarnation: 0 }), "invalid_argument", "incarnation"],
  ])("refuses %s", (_what, join, code, message) => {
    const attempt = (): unknown => admit(view([member(1)]), join);
    expect(attempt).toThrow(expect.objectContaining({ code, message: expect.stringContaining(message) }));
  });

  test("a full cluster refuses new nodes, but still admits its members", () => {
    const members = Array.from({ length: 1000 }, (_, index) =>
      member(index + 1, { storeId: Buffer.concat([store(0).slice(4), Buffer.from([0, 0, index >> 8, index & 255])]) }),
    );
    expect(() => admit(view(members), request({}))).toThrow("at most 1000");
    const again = request({ nodeId: 1, storeId: members[0]?.storeId ?? store(0), incarnation: 6, address: "host:1" });
    expect(admit(view(members), again).member.id).toBe(1);
  });
});
