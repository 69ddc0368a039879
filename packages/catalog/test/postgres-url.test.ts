import { expect, test } from "@jest/globals";
import { serversOf } from "../src/adapters/postgres-url.js";

const url = "postgres://catalog@db/files";

test.each([
  "channel_binding=require",
  "require_auth=scram-sha-256",
  "gssencmode=require",
  "ssl_min_protocol_version=TLSv1.3",
  "sslcrldir=/etc/crls",
  "hostaddr=192.0.2.1",
  "dbname=other",
  "sslmdoe=require",
])("a URL with %s, which would have no effect, is refused", (parameter) => {
  expect(() => serversOf(`${url}?sslmode=require&${parameter}`, {})).toThrow(
    `cannot honor ${parameter.split("=")[0]};`,
  );
});

test.each([
  ["PGCHANNELBINDING", "require"],
  ["PGREQUIREAUTH", "scram-sha-256"],
  ["PGSERVICE", "production"],
])("the variable %s=%s is refused too", (name, value) => {
  expect(() => serversOf(url, { [name]: value })).toThrow(`cannot honor ${name};`);
});

test("settings that take effect, or demand nothing, get through", () => {
  const query = "application_name=lists&statement_timeout=5000&channel_binding=prefer&gssencmode=disable";
  const [server] = serversOf(`${url}?${query}`, { PGGSSENCMODE: "disable", PGSERVICE: "", PGDATA: "/data" });
  expect(server.url).toContain("?application_name=lists&statement_timeout=5000&host=db");
});

test("direct TLS is refused where the connection could also do without TLS", () => {
  expect(() => serversOf(`${url}?sslnegotiation=direct&sslmode=prefer`, {})).toThrow("sslmode=require or stricter");
});

test("a refusal does not show the rest of a password that has a question mark", () => {
  expect(() => serversOf("postgres://catalog:top?secret@db/files", {})).toThrow(/^(?!.*secret).*percent-encode/);
});
