/** Rules of PROTOCOL.md that one function decides, and that the simulator's scenarios do not reach: with and without each. */
import { describe, expect, test } from "@jest/globals";
import { noop, pause } from "@quorumfs/core";
import { ControlServiceService } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { mutantLoader } from "../patched-sources.js";

const rules = [
  {
    name: "a caller prefers a leader that answers within a second to a follower that offers to forward",
    without: { file: "rpc/src/leader/leader-search.ts", find: "offers >= offersMin", replace: "true" },
    async holds({ searchLeader }) {
      const clock = new VirtualClock();
      const found = searchLeader({
        likelyLeader: { address: "leader", term: "1.1" },
        addresses: () => ["leader", "follower"],
        query: async (address, signal) =>
          address === "leader" ? pause(clock, 700, signal).then(() => ({ leads: true, term: 1 })) : { relayedTerm: 1 },
        signal: new AbortController().signal,
        clock,
      });
      await clock.advance(1000);
      return (await found).address === "leader";
    },
  },
  {
    name: "the leader takes forwarded calls only from a SuperNode",
    without: {
      file: "supernode/src/group/control-routes.ts",
      find: "requireSuperNode(call);\n      serveForwarded",
      replace: "serveForwarded",
    },
    holds({ controlRoutes }) {
      const options = { voter: {}, gate: { routes: [] }, tlsMode: "optional", clock: new VirtualClock() };
      const route = controlRoutes(options).find(({ method }) => method.path === ControlServiceService.relay.path);
      try {
        route.handle({ onMessage: noop }, { peer: "10.0.0.9:1234", identity: new Map() });
        return false;
      } catch (error) {
        return error.code === "permission_denied";
      }
    },
  },
  {
    name: "a follower without a certificate cannot vouch for its caller's",
    without: {
      file: "supernode/src/forwarding/forwarded-call.ts",
      find: "carrier.proved && proved",
      replace: "proved",
    },
    holds: ({ contextOf }) => contextOf({ headers: new Map(), handshake: { name: "" } }, {}).proved === undefined,
  },
  {
    name: "a DataNode that reaches a leader adopts no rights from a peer",
    without: {
      file: "datanode/src/cluster/access/rights-exchange.ts",
      find: "!(await superNode.isInReach())",
      replace: "true",
    },
    async holds({ RightsExchange }) {
      const keys = { rightsRevision: 1, adopt: async ({ revision }) => void (keys.rightsRevision = revision) };
      const { route } = new RightsExchange({ keys: () => keys, superNode: { isInReach: async () => true } });
      const { revision } = await route.handle({ offered: { revision: 2 } }, { principal: { kind: "datanode" } });
      return revision === 1;
    },
  },
  {
    name: "a DataNode that cannot reach a peer asks for an answer to its heartbeats",
    without: { file: "datanode/src/cluster/heartbeats.ts", find: "ranges.length === 0", replace: "true" },
    holds({ Heartbeats }) {
      const [beats, unreached] = [[], []];
      const stream = {
        write: (beat) => beats.push(beat) > 0,
        onMessage: (listener) => listener({}),
        onDrain: noop,
        onEnd: noop,
      };
      const heartbeats = new Heartbeats({
        superNode: { heartbeat: () => stream },
        peers: { unreached: () => unreached },
        clock: new VirtualClock(),
        store: { view: {} },
        activity: { take: noop, skip: noop },
        events: { due: noop, delivered: noop, undelivered: 0 },
        synced: () => [],
        self: {},
        disk: {},
        access: {},
        load: noop,
        diskFault: noop,
        onAnswered: noop,
      });
      void heartbeats.run(new AbortController().signal);
      unreached.push(2);
      heartbeats.sendNow();
      return beats[0].needsNoReply && !beats[1].needsNoReply;
    },
  },
  {
    name: "a DataNode of 0.8.0 is too old, although it has the cluster version of 0.9.0",
    without: { file: "core/src/cluster-version.ts", find: "< ownClusterVersion", replace: "< 10" },
    holds: ({ isDataNodeTooOld }) =>
      isDataNodeTooOld({ clusterVersion: 10, version: "0.8.0" }) &&
      !isDataNodeTooOld({ clusterVersion: 10, version: "0.9.0" }),
  },
  {
    name: "a gateway or leader of 0.8.0 is too old",
    without: { file: "core/src/cluster-version.ts", find: "[0-8]", replace: "[0-7]" },
    holds: ({ isReleaseTooOld }) => isReleaseTooOld("0.8.0") && !["0.9.0", "0.10.0"].some(isReleaseTooOld),
  },
  {
    name: "an old gateway is refused, but no other on its machine",
    without: { file: "supernode/src/access/gateway-keys.ts", find: "itsPeer === peer", replace: "true" },
    holds({ GatewayKeys }) {
      const [gateways, { signal }] = [new GatewayKeys({}), new AbortController()];
      const [old, other] = ["10.0.0.9:1", "10.0.0.9:2"].map((peer) => gateways.refusalOf({ peer, signal }));
      gateways.refuse("10.0.0.9:1");
      return old.aborted && !other.aborted;
    },
  },
];

describe.each(rules)("$name", (rule) => {
  const [unchanged, mutant] = [[], [rule.without]];
  const load = mutantLoader(rule.without.file, [unchanged, mutant]);

  test("holds", async () => expect(await rule.holds(await load(unchanged))).toBe(true));
  test("fails without its rule", async () => expect(await rule.holds(await load(mutant))).toBe(false));
});
