import type { NewAccessKey, QuorumFs } from "@quorumfs/client";
import { clusterRights, formatAccessRule, invalidArgument, rights } from "@quorumfs/core";
import { Fields } from "@quorumfs/service/http";
import { wallDate } from "../adapters/wall-date.js";
import type { KeyList, KeySecret, KeyView } from "../api/index.js";
import { keyView } from "../views/key-view.js";
import { readFields, required } from "./fields.js";
import type { Exchange, Routes } from "./route.js";

const rulesMax = 1000;
const allRights = [...rights, "bypass", ...clusterRights] as const;

export const keyRoutes: Routes = {
  "GET /api/keys": async (exchange): Promise<KeyList> => ({ keys: await listKeys(await exchange.client(), exchange) }),
  "POST /api/keys": async (exchange): Promise<KeySecret> => {
    const { name, allow, expiresAt } = await readKeyRequest(exchange);
    const options = { allow, ...(typeof expiresAt === "object" && { expiresAt }), signal: exchange.signal };
    const created = await (await exchange.client()).keys.create(name, options);
    exchange.response.statusCode = 201;
    return secretOf(created);
  },
  "POST /api/keys/change": async (exchange) => {
    const { name, allow, expiresAt } = await readKeyRequest(exchange);
    const change = { ...(allow.length > 0 && { allow }), ...(expiresAt && { expiresAt }) };
    await (await exchange.client()).keys.set(name, { ...change, signal: exchange.signal });
    exchange.response.statusCode = 204;
  },
  "POST /api/keys/enabled": async (exchange) => {
    const fields = await readFields(exchange, ["name", "enabled"]);
    const action = required(fields.flag("enabled"), "enabled") ? "enable" : "disable";
    await (await exchange.client()).keys[action](required(fields.text("name"), "name"), { signal: exchange.signal });
    exchange.response.statusCode = 204;
  },
  "POST /api/keys/rotate": async (exchange): Promise<KeySecret> => {
    const fields = await readFields(exchange, ["name", "graceMs"]);
    const options = { graceMs: required(fields.number("graceMs"), "graceMs"), signal: exchange.signal };
    return secretOf(await (await exchange.client()).keys.rotate(required(fields.text("name"), "name"), options));
  },
  "DELETE /api/keys": async ({ client, query, response, signal }) => {
    await (await client()).keys.delete(query.required("name"), { signal });
    response.statusCode = 204;
  },
};

export async function listKeys(client: QuorumFs, { clock, signal }: Exchange): Promise<readonly KeyView[]> {
  const keys = await client.keys.list({ signal });
  return keys.filter(({ isGateway }) => !isGateway).map((key) => keyView(key, clock.wallMs()));
}

function secretOf({ name, accessKey, secretKey }: NewAccessKey): KeySecret {
  return { name, accessKey, secretKey };
}

async function readKeyRequest(exchange: Exchange) {
  const fields = await readFields(exchange, ["name", "rules", "validMs"]);
  const validMs = fields.number("validMs") === 0 ? 0 : fields.whole("validMs", Number.MAX_SAFE_INTEGER);
  const expiresAt = validMs ? wallDate(exchange.clock.wallMs() + validMs) : ("never" as const);
  return {
    name: required(fields.text("name"), "name"),
    allow: fields.list("rules", rulesMax).map(ruleText),
    expiresAt: validMs === undefined ? undefined : expiresAt,
  };
}

/** Only builds the text of the rule; the cluster validates it. */
function ruleText(item: unknown): string {
  const rule = new Fields(item, ["rights", "bucket", "prefix"]);
  const words = rule.list("rights", allRights.length);
  const given = allRights.filter((right) => words.includes(right));
  if (given.length === 0 || given.length < words.length) {
    throw invalidArgument(`each rule needs one or more of the rights ${allRights.join(", ")}`);
  }
  const bucket = required(rule.text("bucket"), "bucket");
  return formatAccessRule({ rights: given, bucket, prefix: rule.text("prefix") ?? "" });
}
