import { expect, test } from "@jest/globals";
import { corsHeaders, exposeByName } from "../../src/http/cors.js";
import { headOf } from "../auth/head.js";

const origin = "https://app.example.com";
const corsFor = (...allowed: string[]) => corsHeaders(headOf("GET /b/k", { origin }), allowed) ?? {};

test.each([
  ["*", "*", undefined],
  ["*://*", origin, "true"],
  [origin, origin, "true"],
  ["https://*.example.com", origin, "true"],
  ["https://*.app.example.com", undefined, undefined],
  ["http://*", undefined, undefined],
])("with the origin %s, a page is told %s, and that credentials are %s", (allowed, told, credentials) => {
  const cors = corsFor(allowed);
  expect([cors["Access-Control-Allow-Origin"], cors["Access-Control-Allow-Credentials"]]).toEqual([told, credentials]);
});

test("a page that sends credentials can read every header", () => {
  const cors = corsFor(origin);
  exposeByName(cors, { "x-amz-meta-owner": "ann" });
  expect(cors["Access-Control-Expose-Headers"]).toContain("x-amz-meta-owner");
});
