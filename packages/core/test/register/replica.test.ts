import { describe, expect, test } from "@jest/globals";
import { ballot, live, tombstone } from "@quorumfs/test-support/register-values";
import {
  type Register,
  type ReplicaRequest,
  type ReplicaStep,
  type ReplicaView,
  answer,
  counterJumpMax,
  zeroBallot,
} from "../../src/index.js";

const value = live({ version: ballot(3) });
const newer = live({ version: ballot(9) });
const bare = { ...value, content: { kind: "omitted" } };

/** A replica that has promised ballot 5, and accepted a value at ballot 4. */
const register: Register = { promised: ballot(5), accepted: ballot(4), value };
const fresh: ReplicaView = { register: undefined, floor: 0, committed: zeroBallot };
const used: ReplicaView = { register, floor: 0, committed: ballot(2) };
const collected: ReplicaView = { register: undefined, floor: 10, committed: zeroBallot };
/** The partition's floor is high, but the file has a record of its own. */
const underFloor: ReplicaView = { ...used, floor: 10 };

/** A replica with a damaged record, all of whose ballots were below the ceiling. */
const forgetful: ReplicaView = { ...fresh, forgotten: { ceiling: 12 }, floor: 3 };
/** A replica that has lost its ceiling as well. */
const lost: ReplicaView = { ...fresh, forgotten: { ceiling: undefined } };

const nackUsed = { kind: "nack", promised: ballot(5), floor: 0 };
const nackFloor = { kind: "nack", promised: zeroBallot, floor: 10 };
const ok = { kind: "ok" };
const corrupt = { kind: "corrupt" };

function stateOf(parts: object): object {
  return { kind: "state", accepted: zeroBallot, value: undefined, committed: zeroBallot, floor: 0, ...parts };
}

interface Row {
  readonly name: string;
  readonly view: ReplicaView;
  readonly request: ReplicaRequest;
  readonly step: object;
}

const rows: readonly Row[] = [
  {
    name: "READ of an unknown file returns an empty state",
    view: fresh,
    request: { kind: "read", withContent: true },
    step: { reply: stateOf({}) },
  },
  {
    name: "READ leaves the content out unless it is requested",
    view: used,
    request: { kind: "read", withContent: false },
    step: { reply: stateOf({ accepted: ballot(4), value: bare, committed: ballot(2) }) },
  },
  {
    name: "READ returns the content on request, but never the promise",
    view: used,
    request: { kind: "read", withContent: true },
    step: { reply: stateOf({ accepted: ballot(4), value, committed: ballot(2) }) },
  },
  {
    name: "READ of an erased file returns the floor",
    view: collected,
    request: { kind: "read", withContent: true },
    step: { reply: stateOf({ floor: 10 }) },
  },
  {
    name: "PREPARE of a new file is promised",
    view: fresh,
    request: { kind: "prepare", ballot: ballot(1) },
    step: { reply: stateOf({}), store: { promised: ballot(1), accepted: zeroBallot, value: undefined } },
  },
  {
    name: "PREPARE above the promise is promised",
    view: used,
    request: { kind: "prepare", ballot: ballot(6) },
    step: {
      reply: stateOf({ accepted: ballot(4), value: bare, committed: ballot(2) }),
      store: { ...register, promised: ballot(6) },
    },
  },
  {
    name: "PREPARE equal to the promise is refused",
    view: used,
    request: { kind: "prepare", ballot: ballot(5) },
    step: { reply: nackUsed },
  },
  {
    name: "PREPARE with the same counter and a lower node is refused",
    view: { ...used, register: { ...register, promised: ballot(5, 2) } },
    request: { kind: "prepare", ballot: ballot(5, 1) },
    step: { reply: { kind: "nack", promised: ballot(5, 2), floor: 0 } },
  },
  {
    name: "PREPARE that is higher only by its incarnation is promised",
    view: used,
    request: { kind: "prepare", ballot: ballot(5, 1, 2) },
    step: {
      reply: stateOf({ accepted: ballot(4), value: bare, committed: ballot(2) }),
      store: { ...register, promised: ballot(5, 1, 2) },
    },
  },
  {
    name: "PREPARE at the floor is refused if there is no record",
    view: collected,
    request: { kind: "prepare", ballot: ballot(10, 9, 9) },
    step: { reply: nackFloor },
  },
  {
    name: "PREPARE above the floor is promised if there is no record",
    view: collected,
    request: { kind: "prepare", ballot: ballot(11) },
    step: {
      reply: stateOf({ floor: 10 }),
      store: { promised: ballot(11), accepted: zeroBallot, value: undefined },
    },
  },
  {
    name: "PREPARE below the floor is promised if there is a record",
    view: underFloor,
    request: { kind: "prepare", ballot: ballot(6) },
    step: {
      reply: stateOf({ accepted: ballot(4), value: bare, committed: ballot(2), floor: 10 }),
      store: { ...register, promised: ballot(6) },
    },
  },
  {
    name: "ACCEPT at the promised ballot stores the value",
    view: used,
    request: { kind: "accept", ballot: ballot(5), value: newer },
    step: { reply: ok, store: { promised: ballot(5), accepted: ballot(5), value: newer } },
  },
  {
    name: "ACCEPT with a next ballot also promises that ballot",
    view: used,
    request: { kind: "accept", ballot: ballot(5), value: newer, next: ballot(6) },
    step: { reply: ok, store: { promised: ballot(6), accepted: ballot(5), value: newer } },
  },
  {
    name: "ACCEPT above the promise, as in a write-back, stores the value",
    view: used,
    request: { kind: "accept", ballot: ballot(8), value: newer },
    step: { reply: ok, store: { promised: ballot(8), accepted: ballot(8), value: newer } },
  },
  {
    name: "ACCEPT with a lower next ballot still promises its own ballot",
    view: used,
    request: { kind: "accept", ballot: ballot(8), value: newer, next: ballot(2) },
    step: { reply: ok, store: { promised: ballot(8), accepted: ballot(8), value: newer } },
  },
  {
    name: "ACCEPT below the promise is refused",
    view: used,
    request: { kind: "accept", ballot: ballot(4, 9), value: newer },
    step: { reply: nackUsed },
  },
  {
    name: "a repeated ACCEPT without a next ballot succeeds and stores nothing",
    view: used,
    request: { kind: "accept", ballot: ballot(4), value },
    step: { reply: ok },
  },
  {
    name: "a repeated ACCEPT with a next ballot is refused, since another coordinator may hold that promise",
    view: used,
    request: { kind: "accept", ballot: ballot(4), value, next: ballot(5) },
    step: { reply: nackUsed },
  },
  {
    name: "ACCEPT at the floor is refused if there is no record",
    view: collected,
    request: { kind: "accept", ballot: ballot(10), value: newer },
    step: { reply: nackFloor },
  },
  {
    name: "ACCEPT above the floor stores the value if there is no record",
    view: collected,
    request: { kind: "accept", ballot: ballot(11), value: newer },
    step: { reply: ok, store: { promised: ballot(11), accepted: ballot(11), value: newer } },
  },
  {
    name: "COMMIT of a higher ballot raises the hint",
    view: used,
    request: { kind: "commit", ballot: ballot(4) },
    step: { reply: ok, committed: ballot(4) },
  },
  {
    name: "COMMIT of a lower ballot changes nothing",
    view: used,
    request: { kind: "commit", ballot: ballot(1) },
    step: { reply: ok, committed: ballot(2) },
  },
  {
    name: "ERASE raises the floor to the promised counter",
    view: { ...used, register: { ...register, value: tombstone() } },
    request: { kind: "erase", ballot: ballot(4) },
    step: { reply: ok, erase: { floor: 5 } },
  },
  {
    name: "ERASE never lowers the floor",
    view: { ...underFloor, register: { ...register, value: tombstone() } },
    request: { kind: "erase", ballot: ballot(4) },
    step: { reply: ok, erase: { floor: 10 } },
  },
  {
    name: "ERASE leaves a newer value alone",
    view: used,
    request: { kind: "erase", ballot: ballot(3) },
    step: { reply: ok },
  },
  {
    name: "a repeated ERASE changes nothing",
    view: collected,
    request: { kind: "erase", ballot: ballot(4) },
    step: { reply: ok },
  },
  {
    name: "a damaged replica abstains from READ",
    view: forgetful,
    request: { kind: "read", withContent: false },
    step: { reply: corrupt },
  },
  {
    name: "a damaged replica abstains from PREPARE even above the ceiling, since it cannot report its vote",
    view: forgetful,
    request: { kind: "prepare", ballot: ballot(13) },
    step: { reply: corrupt },
  },
  {
    name: "a damaged replica abstains from ACCEPT at the ceiling",
    view: forgetful,
    request: { kind: "accept", ballot: ballot(12), value },
    step: { reply: corrupt },
  },
  {
    name: "a damaged replica votes for ACCEPT above the ceiling",
    view: forgetful,
    request: { kind: "accept", ballot: ballot(13), value, next: ballot(14) },
    step: { reply: ok, store: { promised: ballot(14), accepted: ballot(13), value } },
  },
  {
    name: "a damaged replica that has also lost its ceiling abstains from any ACCEPT",
    view: lost,
    request: { kind: "accept", ballot: ballot(2 ** 31), value },
    step: { reply: corrupt },
  },
  {
    name: "a damaged replica abstains from ERASE, since its lost vote may be newer",
    view: forgetful,
    request: { kind: "erase", ballot: ballot(4) },
    step: { reply: corrupt },
  },
  {
    name: "a damaged replica still records a COMMIT",
    view: forgetful,
    request: { kind: "commit", ballot: ballot(4) },
    step: { reply: ok, committed: ballot(4) },
  },
];

describe("replica", () => {
  test.each(rows)("$name", ({ view, request, step }) => {
    expect(answer(view, request)).toEqual(step);
  });

  // The argument in ceiling.ts rests on this.
  test("an ACCEPT above the ceiling leaves a damaged replica in the same state as an intact one", () => {
    const ceiling = 6;
    const counters = Array.from({ length: ceiling + 1 }, (_, counter) => counter);
    const pasts = counters.flatMap((promised) =>
      counters.slice(0, promised + 1).map((accepted): Register => {
        const ballots = { promised: ballot(promised, 9), accepted: ballot(accepted, 9) };
        return { ...ballots, value: accepted === 0 ? undefined : live({ version: ballot(accepted, 9) }) };
      }),
    );
    const requests = [7, 8, 100].flatMap((counter): ReplicaRequest[] => [
      { kind: "accept", ballot: ballot(counter), value },
      { kind: "accept", ballot: ballot(counter), value, next: ballot(counter + 1) },
    ]);
    for (const register of pasts) {
      for (const request of requests) {
        expect(answer({ ...forgetful, forgotten: { ceiling } }, request)).toEqual(
          answer({ ...fresh, register }, request),
        );
      }
    }
  });

  test("only a file's only replica promises over a lost record, above its ceiling, and keeps that promise", () => {
    const prepare = { kind: "prepare", ballot: ballot(14), replacesLost: true } as const;
    const alone = { ...forgetful, isOnlyCopy: true };
    expect(answer(forgetful, prepare).reply).toEqual(corrupt);
    expect(answer(alone, { ...prepare, replacesLost: false }).reply).toEqual(corrupt);
    expect(answer(alone, { ...prepare, ballot: ballot(12) }).reply.kind).toBe("nack");
    expect(answer(alone, prepare).reply).toEqual(stateOf({ floor: 12 }));
    const promised = { ...alone, forgotten: { ceiling: 12, promised: ballot(14) } };
    expect(answer(promised, { kind: "accept", ballot: ballot(13), value }).reply.kind).toBe("nack");
    expect(answer(promised, { kind: "accept", ballot: ballot(14), value }).reply).toEqual(ok);
  });

  const jump = counterJumpMax;
  test.each([
    ["PREPARE as far as allowed", { kind: "prepare", ballot: ballot(5 + jump) }, false],
    ["PREPARE too far", { kind: "prepare", ballot: ballot(6 + jump) }, true],
    ["PREPARE of 0", { kind: "prepare", ballot: ballot(0) }, true],
    ["PREPARE of a fraction", { kind: "prepare", ballot: ballot(6.5) }, true],
    ["PREPARE beyond 2^53", { kind: "prepare", ballot: ballot(2 ** 53) }, true],
    ["PREPARE of NaN", { kind: "prepare", ballot: ballot(NaN) }, true],
    ["ACCEPT too far", { kind: "accept", ballot: ballot(6 + jump), value }, true],
    ["ACCEPT with a next ballot too far", { kind: "accept", ballot: ballot(6), value, next: ballot(8) }, true],
  ] satisfies [string, ReplicaRequest, boolean][])(
    "limits how far a ballot may raise the counter: %s",
    (_, request, isRefused) => {
      const step: ReplicaStep = answer(used, request);
      expect(step.reply.kind === "refused").toBe(isRefused);
      expect(step.store === undefined).toBe(isRefused);
    },
  );
});

describe("CREATE", () => {
  const create = { kind: "accept", ballot: ballot(9), value: newer, next: ballot(10), creates: true } as const;

  test("promises and votes in one step if there is no record", () => {
    const store = { promised: ballot(10), accepted: ballot(9), value: newer };
    expect(answer(fresh, create)).toEqual({ reply: { kind: "ok" }, store });
  });

  test.each([
    ["a value at a lower ballot", used],
    [
      "a promise of the same ballot",
      { ...fresh, register: { promised: ballot(9), accepted: zeroBallot, value: undefined } },
    ],
    ["a floor above the ballot", collected],
  ])("is refused, and stores nothing, given %s", (_, view) => {
    expect(answer(view, create)).toEqual({ reply: expect.objectContaining({ kind: "nack" }) });
  });
});

describe("REPLACE", () => {
  const deleted = tombstone({ version: ballot(9) });
  const replace = { kind: "accept", ballot: ballot(9), value: deleted, next: ballot(10), replaces: ballot(4) } as const;

  test("promises and votes in one step if the replica has the value that it names", () => {
    const store = { promised: ballot(10), accepted: ballot(9), value: deleted };
    expect(answer(used, replace)).toEqual({ reply: ok, store });
  });

  test.each([
    ["no record", fresh],
    ["an older value", { ...used, register: { ...register, accepted: ballot(3) } }],
    ["a newer value", { ...used, register: { ...register, accepted: ballot(5) } }],
    ["a promise of the same ballot", { ...used, register: { ...register, promised: ballot(9) } }],
    ["a floor that is not below the ballot", { ...used, floor: 9 }],
  ])("is refused, and stores nothing, given %s", (_, view) => {
    expect(answer(view, replace)).toEqual({ reply: expect.objectContaining({ kind: "nack" }) });
  });

  test("does not replace a damaged record", () => {
    expect(answer({ ...forgetful, forgotten: { ceiling: 6 } }, replace)).toEqual({ reply: corrupt });
  });
});
