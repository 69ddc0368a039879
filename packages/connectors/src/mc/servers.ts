/** `mc alias`, and the commands of health checks. */
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { S3Refusal } from "../s3/s3-refusal.js";
import { sleep } from "./adapters/local.js";
import type { Invocation, McCommand } from "./command.js";
import type { Remote } from "./remote.js";

const retryMs = 1000;

export const serverCommands: readonly McCommand[] = [
  {
    names: ["alias set", "alias s", "config host add"],
    operands: "ALIAS URL ACCESS_KEY SECRET_KEY [API]",
    // They choose between forms of requests that all mean the same.
    flags: ["api", "path"],
    async run([operand = "", url = "", accessKey = "", secretKey = ""], mc) {
      const name = operand.replace(/\/$/, "");
      if (!/^[a-z][\w-]*$/i.test(name)) throw invalidArgument("an alias has letters, digits, - and _");
      const alias = { url, accessKey, secretKey };
      const remote = mc.remoteAt(alias, name);
      // Scripts repeat this command until it succeeds, to wait for the server.
      await remote.awaitServer();
      await remote.buckets().catch((thrown: unknown) => {
        if (S3Refusal.of(thrown)?.code !== "AccessDenied") throw thrown;
      });
      await mc.aliases.set(name, alias);
      await mc.say(`Added \`${name}\` successfully.`, { alias: name, URL: url });
    },
  },
  {
    names: ["alias remove", "alias rm", "config host remove", "config host rm"],
    operands: "ALIAS",
    async run([name = ""], mc) {
      await mc.aliases.set(aliasOf(name, mc).aliasName, undefined);
      await mc.say(`Removed \`${name}\` successfully.`, { alias: name });
    },
  },
  {
    names: ["alias list", "alias ls", "config host list", "config host ls"],
    operands: "[ALIAS]",
    async run(names, mc) {
      for (const name of names.length > 0 ? names : mc.aliases.names) {
        const { url, accessKey } = aliasOf(name, mc).alias;
        await mc.say(`${name}\n  URL       : ${url}\n  AccessKey : ${accessKey}`, { alias: name, URL: url, accessKey });
      }
    },
  },
  {
    names: ["ready"],
    operands: "ALIAS",
    flags: ["cluster-read", "maintenance"],
    async run([name = ""], mc) {
      const remote = aliasOf(name, mc);
      const check = mc.has("cluster-read") ? "cluster/read" : "cluster";
      for (let said = ""; ; await sleep(retryMs)) {
        const failure = await failureOf(remote.probe(check, mc.has("maintenance") ? { maintenance: "true" } : {}));
        if (failure === undefined) return mc.say(`The cluster '${name}' is ready`, { alias: name, healthy: true });
        if (failure !== said) await mc.say(`The cluster '${name}' is not ready: ${failure}`, { healthy: false });
        said = failure;
      }
    },
  },
  {
    names: ["ping"],
    operands: "ALIAS",
    flags: ["count", "exit"],
    async run([name = ""], mc) {
      const remote = aliasOf(name, mc);
      const count = mc.count("count") ?? Infinity;
      for (let number = 1; ; number += 1) {
        const failure = await failureOf(remote.probe("live"));
        if (failure !== undefined && number === count) throw new QuorumError({ code: "unavailable", message: failure });
        const line = `${String(number).padStart(3)}: ${remote.alias.url}   status=${failure ? "failed" : "ok"}`;
        await mc.say(line, { counter: number, error: failure });
        if (number === count || (mc.has("exit") && failure === undefined)) return;
        await sleep(retryMs);
      }
    },
  },
];

function aliasOf(name: string, mc: Invocation): Remote {
  const remote = mc.find(name);
  if (remote) return remote;
  throw invalidArgument(`there is no alias ${name}; add it with \`mc alias set\``);
}

function failureOf(probe: Promise<void>): Promise<string | undefined> {
  return probe.then(
    () => undefined,
    (thrown: unknown) => QuorumError.from(thrown).message,
  );
}
