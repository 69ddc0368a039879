import { expect, test } from "@jest/globals";
import { clientOriginOf } from "../../src/http/client-origin.js";
import { headOf } from "../auth/head.js";

test.each<[Record<string, string>, boolean, string]>([
  [{}, false, "http://gateway:9000"],
  [{}, true, "https://gateway:9000"],
  [{ "x-forwarded-proto": "https, http" }, false, "https://gateway:9000"],
  [{ "x-forwarded-proto": "ftp", "x-forwarded-host": "gateway" }, false, "http://gateway:9000"],
  [{ "x-forwarded-host": "s3.example", "x-forwarded-port": "443" }, true, "https://s3.example"],
  [{ "x-forwarded-host": "s3.example", "x-forwarded-port": "8443" }, true, "https://s3.example:8443"],
  [{ forwarded: 'for=a;proto=https;host="s3.example:1", proto=http' }, false, "https://s3.example:1"],
])("headers %j with TLS %s give the origin %s", (headers, isEncrypted, origin) => {
  expect(clientOriginOf(headOf("GET /", { host: "gateway:9000", ...headers }), isEncrypted)).toBe(origin);
});
