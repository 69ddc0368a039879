import { beforeEach, describe, expect, test } from "@jest/globals";
import {
  type AccessCredential,
  AccessKeys,
  type CallContext,
  type CertificateName,
  parseAccessRule,
  QuorumError,
  type Route,
  type ServedDuplex,
} from "@quorumfs/core";
import {
  AccessServiceService,
  AdminServiceService,
  ClusterServiceService,
  FileServiceService,
  ReplicaServiceService,
} from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Callers, dayKeyOf, dayOf, Guard, proveAccess } from "../src/index.js";

const server = "datanode/n1";
const clock = new VirtualClock();
const now = () => clock.wallMs();
let keys: AccessKeys;
let tlsMode: "off" | "optional" | "required";
let guard: Guard;
let members: (certificateId: string) => number | undefined;
/** The refusals that the guard has reported. */
let refused: string[];

const pair = { accessKey: "CIKEY", secretKey: "a secret of ci" };

function credential(given: Partial<AccessCredential> = {}): AccessCredential {
  return {
    ...pair,
    name: "ci",
    rules: [parseAccessRule("read,write:builds/ci/")],
    isEnabled: true,
    createdAtMs: 1,
    revokedAtMs: 0,
    expiresAtMs: undefined,
    ...given,
  };
}

function install(credentials: readonly AccessCredential[], anonymous: readonly string[] = []): void {
  keys.install({ clusterId: "c1", revision: 1, credentials, anonymousRules: anonymous.map(parseAccessRule) });
  guard.recheck();
}

beforeEach(() => {
  keys = new AccessKeys();
  tlsMode = "required";
  members = (id) =>
    new Map([
      ["n1", 1],
      ["n2", 2],
    ]).get(id);
  const callers = new Callers({
    clusterId: () => "c1",
    tlsMode: () => tlsMode,
    server: () => server,
    nodeOf: (id) => members(id),
    keys: {
      isKnown: true,
      find: (accessKey) => keys.find(accessKey, now()),
      named: (name, issuedAtMs) => keys.named(name, issuedAtMs, now()),
      get anonymousRules() {
        return keys.anonymousRules;
      },
    },
    clock,
  });
  refused = [];
  guard = new Guard(callers, clock, (path, { right, bucket, path: file }) => {
    refused.push(`${path.slice(path.indexOf("/", 1) + 1)}: ${right} ${bucket}/${file}`);
  });
  install([credential()]);
});

function callFrom(given: Partial<CallContext> = {}): CallContext {
  const tls = { name: undefined, issuedAtMs: 0 };
  return { peer: "host:1", identity: new Map(), signal: new AbortController().signal, proved: tls, ...given };
}

const withKey = (secretKey = pair.secretKey, wallMs = now(), to = server): CallContext =>
  callFrom({ identity: proveAccess({ ...pair, secretKey }, to, wallMs) });

const withCertificate = (
  name: Partial<CertificateName>,
  { claims = "", issuedAtMs = 5 }: { readonly claims?: string; readonly issuedAtMs?: number } = {},
): CallContext =>
  callFrom({
    identity: new Map([["quorumfs-node", claims]]),
    proved: { name: { clusterId: "c1", role: "datanode", id: "n2", ...name }, issuedAtMs },
  });

/** Makes a call through the guard, and returns `let in` or the error. */
async function answerTo(call: CallContext, method: Route["method"], request: unknown = {}): Promise<string> {
  const [route] = guard.protect([{ kind: "unary", method, handle: async () => "let in" }]);
  if (route?.kind !== "unary") throw new Error("it is another kind of route now");
  try {
    return String(await route.handle(request, call));
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    return `${code}: ${message}`;
  }
}

const put = FileServiceService.put as Route["method"];
const get = FileServiceService.get as Route["method"];
const exchange = ReplicaServiceService.exchange as Route["method"];
const join = ClusterServiceService.join as Route["method"];
const listNodes = AdminServiceService.listNodes as Route["method"];
const createAccessKey = AccessServiceService.createAccessKey as Route["method"];
const file = { bucket: "builds", path: "ci/a" };

describe("an access key", () => {
  test("does what its rules allow, and nothing else", async () => {
    expect(await answerTo(withKey(), put, file)).toBe("let in");
    expect(await answerTo(withKey(), put, { ...file, path: "release/a" })).toBe(
      "permission_denied: access key ci is not allowed to write builds/release/a",
    );
    expect(await answerTo(withKey(), put, { ...file, bucket: "none" })).toContain("permission_denied");
    expect(await answerTo(withKey(), createAccessKey)).toContain("not allowed to operate the cluster");
    expect(await answerTo(withKey(), exchange)).toContain("permission_denied");
    // Only refusals that concern files are reported for the audit log.
    expect(refused).toEqual(["Put: write builds/release/a", "Put: write none/ci/a"]);
  });

  test.each([
    ["a wrong secret", () => withKey("another secret")],
    ["a proof for another server", () => withKey(pair.secretKey, now(), "datanode/n2")],
    ["no proof", () => callFrom({ identity: new Map([["quorumfs-access", "1 CIKEY 1"]]) })],
  ])("gets the same error as an unknown key if it comes with %s", async (_what, callOf) => {
    const refusal = await answerTo(callOf(), put, file);
    expect(refusal).toContain("permission_denied: the access key or its secret is wrong");
    const known = withKey();
    install([]);
    expect(await answerTo(known, put, file)).toBe(refusal);
  });

  test.each([
    [-16, "behind"],
    [16, "ahead of"],
  ])("gets an error about clock skew if the caller's clock is %d minutes off", async (minutes, words) => {
    const refusal = await answerTo(withKey(pair.secretKey, now() + minutes * 60_000), put, file);
    expect(refusal).toContain(`the caller's clock is 16 minutes ${words} the server's`);
    expect(
      await answerTo(withKey(pair.secretKey, now() + (minutes - Math.sign(minutes) * 2) * 60_000), put, file),
    ).toBe("let in");
  });

  test("is verified with day keys when the secret is unknown, but only on their days", async () => {
    const today = dayOf(now());
    install([credential({ secretKey: "", dayKeys: new Map([[today, dayKeyOf(pair.secretKey, today)]]) })]);
    expect(await answerTo(withKey(), put, file)).toBe("let in");
    install([credential({ secretKey: "", dayKeys: new Map([[today - 1, dayKeyOf(pair.secretKey, today)]]) })]);
    expect(await answerTo(withKey(), put, file)).toContain("permission_denied");
  });
});

describe("certificates", () => {
  test("a client's certificate has the rights of the key that it names, until that is revoked", async () => {
    const client = { role: "client", id: "ci" } as const;
    expect(await answerTo(withCertificate(client), put, file)).toBe("let in");
    expect(await answerTo(withCertificate({ ...client, id: "cd" }), put, file)).toContain("permission_denied");
    install([credential({ createdAtMs: 10, revokedAtMs: 5 })]);
    expect(await answerTo(withCertificate(client), put, file)).toContain("was revoked");
    expect(await answerTo(withCertificate(client, { issuedAtMs: 6 }), put, file)).toBe("let in");
  });

  test("a DataNode's certificate lets it vote only under its own id", async () => {
    expect(await answerTo(withCertificate({}, { claims: "2" }), exchange)).toBe("let in");
    expect(await answerTo(withCertificate({}, { claims: "1" }), exchange)).toContain("permission_denied");
  });

  test("a member that has not learned its id may join again, but not vote", async () => {
    const member = withCertificate({}, { claims: "0" });
    expect(await answerTo(member, join)).toBe("let in");
    expect(await answerTo(member, exchange)).toContain("unavailable: the calling DataNode is not known here yet");
  });

  test("a DataNode that is not a member may only join, whatever id it claims", async () => {
    const stranger = withCertificate({ id: "n9" }, { claims: "2" });
    expect(await answerTo(stranger, exchange)).toContain("unavailable: the calling DataNode is not known here yet");
    for (const method of [put, FileServiceService.get, AccessServiceService.revokeAccessKey]) {
      expect(await answerTo(stranger, method, file)).toContain("the calling DataNode is not known here yet");
    }
    expect(await answerTo(stranger, join)).toBe("let in");
  });

  test.each([
    ["of another cluster", withCertificate({ clusterId: "c2" }, { claims: "2" })],
    [
      "that is not trusted",
      callFrom({ proved: { name: undefined, issuedAtMs: 0, fault: "its certificate has expired" } }),
    ],
    ["of a client", withCertificate({ role: "client", id: "ci" }, { claims: "2" })],
    ["of a gateway", withCertificate({ role: "gateway", id: "g1" }, { claims: "2" })],
  ])("a certificate %s allows neither voting nor joining", async (_what, call) => {
    expect(await answerTo(call, exchange)).toContain("permission_denied");
    expect(await answerTo(call, join)).toContain("permission_denied");
  });
});

describe("callers without a key", () => {
  test("have only the rights of the anonymous key", async () => {
    expect(await answerTo(callFrom(), get, file)).toContain("permission_denied");
    expect(await answerTo(callFrom(), listNodes)).toContain("permission_denied");
    install([], ["read:builds"]);
    expect(await answerTo(callFrom(), get, file)).toBe("let in");
    expect(await answerTo(callFrom(), put, file)).toContain("permission_denied");
  });

  test("have full access over plaintext until TLS is required, and none afterwards", async () => {
    const plaintext = callFrom({ proved: undefined });
    expect(await answerTo(plaintext, get, file)).toContain("accepts only TLS");
    tlsMode = "optional";
    expect(await answerTo(plaintext, createAccessKey)).toBe("let in");
    expect(await answerTo(callFrom(), createAccessKey)).toBe("let in");
    // A caller that presents a key gets only that key's rights, so users can see what will be denied later.
    expect(await answerTo(withKey(), createAccessKey)).toContain("permission_denied");
  });
});

describe("an open stream", () => {
  function open(call: CallContext, method: Route["method"] = FileServiceService.session) {
    const failures: QuorumError[] = [];
    const stream = { fail: (error: unknown) => failures.push(QuorumError.from(error)) };
    let admitted: CallContext | undefined;
    const [route] = guard.protect([
      { kind: "duplex", method, handle: (_, own) => (admitted = own) },
    ] as readonly Route[]);
    if (route?.kind === "duplex") route.handle(stream as unknown as ServedDuplex<unknown, unknown>, call);
    if (!admitted) throw new Error("it was not let in");
    return { call: admitted, failures };
  }

  test("picks up changes to its key's rules, even an hour after the caller authenticated", async () => {
    const { call, failures } = open(withKey());
    await clock.advance(3_600_000);
    install([credential({ rules: [parseAccessRule("list:builds")] })]);
    expect(call.principal).toMatchObject({ kind: "key", name: "ci", rules: [{ rights: ["list"] }] });
    expect(failures).toEqual([]);
  });

  test("is cut off, and its pending work aborted, when the key is revoked", () => {
    const { call, failures } = open(withKey());
    const { signal } = call;
    keys.revoke("ci", now());
    guard.recheck();
    expect(failures).toMatchObject([{ code: "permission_denied" }]);
    expect(signal.aborted).toBe(true);
  });

  test("is cut off when its DataNode leaves the cluster", () => {
    const nodes = new Map([["n2", 2]]);
    members = (id) => nodes.get(id);
    const { failures } = open(withCertificate({}, { claims: "2" }), ReplicaServiceService.exchange);
    nodes.clear();
    guard.recheck();
    expect(failures).toMatchObject([{ code: "unavailable" }]);
  });

  test("is cut off if it uses plaintext and TLS becomes required", () => {
    tlsMode = "optional";
    const { failures } = open(callFrom({ proved: undefined }));
    tlsMode = "required";
    guard.recheck();
    expect(failures).toMatchObject([{ code: "permission_denied" }]);
  });
});

describe("when a clock may be wrong", () => {
  function outcomeOf(call: CallContext, { isInDoubt = false, ...admits } = {}): string {
    const options = { clusterId: () => "c1", server: () => server, nodeOf: members, keys: { isKnown: true } };
    try {
      return new Callers({ ...options, ...admits, clock: { wallMs: now, isInDoubt } }).identify(call)().kind;
    } catch (thrown) {
      return QuorumError.from(thrown).code;
    }
  }

  test.each([
    ["datanode", -5, {}, "datanode"],
    ["datanode", 5, {}, "permission_denied"],
    ["datanode", 5, { isInDoubt: true }, "unavailable"],
    ["datanode", 5, { admitsPostdated: true }, "datanode"],
    ["datanode", -15, { admitsPostdated: true }, "permission_denied"],
    ["datanode", -15, { admitsExpiredAfterMs: () => now() - 6 }, "datanode"],
    ["datanode", -15, { admitsExpiredAfterMs: () => now() - 5 }, "permission_denied"],
    ["supernode", -15, { admitsExpiredAfterMs: () => now() - 6 }, "permission_denied"],
    ["client", 5, { admitsPostdated: true }, "permission_denied"],
  ])("a %s's certificate that is valid from %d ms for 10 ms, with %j: %s", (role, inMs, options, outcome) => {
    const untimely = { name: { clusterId: "c1", role, id: "n2" }, fromMs: now() + inMs, toMs: now() + inMs + 10 };
    expect(outcomeOf(callFrom({ proved: { fault: "its dates", untimely } }), options)).toBe(outcome);
  });

  test("a server that is not sure of the time sends a caller with another time elsewhere", () => {
    expect(outcomeOf(withKey(pair.secretKey, now() + 3_600_000), { isInDoubt: true })).toBe("unavailable");
  });
});
