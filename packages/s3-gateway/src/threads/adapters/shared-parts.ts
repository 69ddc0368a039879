/** Both ends of the way by which a further thread uses the gateway's `SharedParts`. */
import { assert, type Log, type LogFields, noop } from "@quorumfs/core";
import { TokenExpired } from "@quorumfs/security";
import type { LogLevel } from "@quorumfs/service/log";
import type { Outage } from "../../health.js";
import type { SharedParts } from "../../serving.js";
import type { MainApi, News, ThreadApi } from "./contract.js";
import { type PackedError, packError, type Remote, unpackError } from "./remote.js";

type Main = Remote<ThreadApi, MainApi>;
type Notes = Pick<News, "usedKeys" | "successes" | "outages">;

/** Between two samples. A few are evidence enough. */
const outagesMax = 64;

/** On the main thread. */
export function mainApiOf(shared: SharedParts, log: Log): MainApi {
  const namedKeys = () => {
    assert(shared.namedKeys !== undefined, "a thread has named keys only if the main thread has");
    return shared.namedKeys;
  };
  return {
    wrap: (...args) => namedKeys().wrap(...args),
    unwrap: (...args) => namedKeys().unwrap(...args),
    currentVersion: (...args) => namedKeys().currentVersion(...args),
    renew: (...args) => namedKeys().renew(...args),
    log: (level, event, fields, errors) =>
      log[level](event, {
        ...fields,
        ...Object.fromEntries([...errors].map(([name, one]) => [name, unpackError(one)])),
      }),
    recordRefusal: (refused) => shared.refusals.record(refused),
    checkHealth: () => shared.health.check(),
    checkReadiness: () => shared.health.readiness(),
    checkMaintenance: () => shared.maintenance.objections(),
    metricsPage: shared.metricsPage,
    verifyToken: (token, trust) =>
      shared.tokens.verify(token, trust).catch((thrown: unknown) => {
        if (thrown instanceof TokenExpired) return { expired: thrown.message };
        throw thrown;
      }),
    spread: shared.spread,
  };
}

/** On the main thread. Successes come last, since one of them outweighs the failures of the same second. */
export function applyNotes({ reports, health }: SharedParts, { usedKeys, outages, successes }: Notes): void {
  for (const name of usedKeys) reports.keyUsed(name);
  for (const outage of outages) health.noteOutage(outage);
  for (const operation of successes) health.noteSuccess(operation);
}

/** On a further thread. What every request notes is kept until the main thread asks. */
export function remotePartsOf(main: Main, defaultKeyName: string | undefined): SharedParts & { takeNotes(): Notes } {
  const noNotes = () => ({ usedKeys: new Set<string>(), successes: new Set<string>(), outages: new Array<Outage>() });
  let notes = noNotes();
  return {
    takeNotes: () => {
      const taken = notes;
      notes = noNotes();
      return taken;
    },
    reports: { keyUsed: (name) => void notes.usedKeys.add(name) },
    health: {
      check: () => main.call("checkHealth"),
      readiness: () => main.call("checkReadiness"),
      noteSuccess: (operation) => void notes.successes.add(operation),
      noteOutage: (outage) => void (notes.outages.length < outagesMax && notes.outages.push(outage)),
    },
    maintenance: { objections: () => main.call("checkMaintenance") },
    refusals: { record: (refused) => main.tell("recordRefusal", refused) },
    tokens: {
      verify: async (token, trust) => {
        const verified = await main.call("verifyToken", token, trust);
        if ("expired" in verified) throw new TokenExpired({ code: "permission_denied", message: verified.expired });
        return verified;
      },
    },
    namedKeys:
      defaultKeyName === undefined
        ? undefined
        : {
            defaultKeyName,
            wrap: (...args) => main.call("wrap", ...args),
            unwrap: (...args) => main.call("unwrap", ...args),
            currentVersion: (...args) => main.call("currentVersion", ...args),
            renew: (...args) => main.call("renew", ...args),
            close: noop,
          },
    metricsPage: (scope) => main.call("metricsPage", scope),
    spread: (change) => main.call("spread", change),
  };
}

/** On a further thread. @param common fields of every line */
export function remoteLogOf(main: Main, lowest: LogLevel, common: LogFields): Log {
  const at = (level: LogLevel) => (event: string, given?: LogFields) => {
    const fields: Record<string, unknown> = {};
    const errors = new Map<string, PackedError>();
    for (const [name, value] of Object.entries({ ...common, ...given })) {
      if (value instanceof Error) errors.set(name, packError(value));
      else fields[name] = value;
    }
    main.tell("log", level, event, fields, errors);
  };
  return {
    debug: lowest === "debug" ? at("debug") : noop,
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
    child: (fields) => remoteLogOf(main, lowest, { ...common, ...fields }),
  };
}
