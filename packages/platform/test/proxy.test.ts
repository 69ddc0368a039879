import { expect, test } from "@jest/globals";
import { proxyFor } from "../src/adapters/proxy.js";

const proxies = { HTTP_PROXY: "plain.test:3128", https_proxy: "http://user:secret@secure.test", HTTPS_PROXY: "unused" };

test.each([
  ["http://s3.shop.test", "", "http://plain.test:3128/"],
  ["https://s3.shop.test", "", "http://user:secret@secure.test/"],
  ["http://localhost:9000", "", undefined],
  ["http://[::1]:9000", "", undefined],
  ["http://s3.shop.test", "other.test, SHOP.test", undefined],
  ["http://s3.shop.test", ".shop.test", undefined],
  ["http://s3.shop.test", "*.shop.test", undefined],
  ["http://s3.shop.test", "hop.test,s3.shop.test:9000", "http://plain.test:3128/"],
  ["https://s3.shop.test", "s3.shop.test:443", undefined],
  ["http://s3.shop.test", "*", undefined],
  ["http://192.0.2.7", "*", undefined],
  ["http://192.0.2.7:9000", "192.0.2.0/24", undefined],
  ["http://192.0.2.7:9000", "192.0.2.7:9000", undefined],
  ["http://192.0.2.7", "2.7,192.0.2.8/29,192.0.2.0/99,::/0", "http://plain.test:3128/"],
  ["http://[2001:db8::1]", "2001:db8::/32", undefined],
  ["http://[2001:db8::1]:9000", "[2001:db8::1]:9000", undefined],
])("%s with NO_PROXY=%s goes through %s", (url, NO_PROXY, proxy) => {
  expect(proxyFor(new URL(url), { ...proxies, NO_PROXY })?.href).toBe(proxy);
});

test("a proxy that cannot be used is refused, and its password is not shown", () => {
  const choose = () => proxyFor(new URL("https://s3.shop.test"), { HTTPS_PROXY: "socks5://user:secret@proxy.test" });
  expect(choose).toThrow(/^HTTPS_PROXY must be like http:\/\/HOST:PORT; or add s3.shop.test to NO_PROXY$/);
});

test.each(["100%", "123/456", "12#34"])("the password %s, which is not encoded, is refused and not shown", (secret) => {
  const choose = () => proxyFor(new URL("https://s3.shop.test"), { HTTPS_PROXY: `http://user:${secret}@proxy.test` });
  expect(choose).toThrow(/^the user and password in HTTPS_PROXY must be percent-encoded$/);
});
