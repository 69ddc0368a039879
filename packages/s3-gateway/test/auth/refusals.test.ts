/** The error code for each kind of bad signature. Ceph's s3-tests expect the same codes. */
import { createHmac } from "node:crypto";
import { describe, expect, it } from "@jest/globals";
import { authenticate, checkOperationIsSigned } from "../../src/auth/authenticate.js";
import { type Level, operationOf } from "../../src/operations/operations.js";
import { exampleKey, keysOf } from "./example-key.js";
import { headOf } from "./head.js";
import { signV4 } from "./sign.js";

const nowMs = Date.UTC(2013, 4, 24, 0, 1);
const options = { credentials: keysOf(exampleKey), nowMs, domains: ["s3.example.com", "localhost"] };
const signed = {
  Host: "h:9000",
  "x-amz-date": "20130524T000000Z",
  "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
  Authorization: signV4(
    "GET\n/b/k\n\nhost:h:9000\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:20130524T000000Z\n\n" +
      "host;x-amz-content-sha256;x-amz-date\nUNSIGNED-PAYLOAD",
  ),
};

function outcome(request: string, headers: Readonly<Record<string, string>>, atMs = nowMs): string {
  try {
    return authenticate(headOf(request, headers), { ...options, nowMs: atMs }).identity.name;
  } catch (thrown) {
    const { code, status } = thrown as { readonly code: string; readonly status: number };
    return `${code} ${status}`;
  }
}

it("a browser's form may come with a proxy's password", () => {
  const headers = { authorization: "Basic YTpi", "content-type": "multipart/form-data; boundary=a" };
  expect([outcome("POST /b", headers), outcome("PUT /b/k", headers)]).toEqual(["anonymous", "InvalidArgument 400"]);
});

describe("SigV4 in the header", () => {
  const minute = 60_000;

  it("a signed length of 0 may be missing, but not with a body in chunks", () => {
    const names = "content-length;host;x-amz-content-sha256;x-amz-date";
    const values = "content-length:0\nhost:h:9000\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:20130524T000000Z";
    const headers = { ...signed, Authorization: signV4(`PUT\n/b/k\n\n${values}\n\n${names}\nUNSIGNED-PAYLOAD`) };
    expect(outcome("PUT /b/k", headers)).toBe("example");
    expect(outcome("PUT /b/k", { ...headers, "Transfer-Encoding": "chunked" })).toBe("SignatureDoesNotMatch 403");
  });

  it("a CDN may replace a signed Accept-Encoding, but nothing else with it", () => {
    const names = "accept-encoding;host;x-amz-content-sha256;x-amz-date";
    const values = "host:h:9000\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:20130524T000000Z";
    const Authorization = signV4(`GET\n/b/k\n\naccept-encoding:identity\n${values}\n\n${names}\nUNSIGNED-PAYLOAD`);
    const headers = { ...signed, Authorization, "Accept-Encoding": "gzip, br" };
    expect(outcome("GET /b/k", headers)).toBe("example");
    expect(outcome("GET /b/k", { ...headers, Host: "inner", "X-Forwarded-Host": "h:9000" })).toBe("example");
    expect(outcome("GET /b/k", { ...headers, Host: "other" })).toBe("SignatureDoesNotMatch 403");
  });

  it.each([
    ["as it was signed", {}, "example"],
    ["no x-amz-date", { "x-amz-date": "" }, "AccessDenied 403"],
    ["without its payload hash", { "x-amz-content-sha256": undefined }, "SignatureDoesNotMatch 403"],
    ["an unsigned x-minio header", { "x-minio-force-delete": "true" }, "AccessDenied 403"],
    ["an unsigned x-amz header", { "x-amz-acl": "public-read" }, "AccessDenied 403"],
    ["an unsigned checksum", { "x-amz-checksum-crc32": "NhCmhg==" }, "example"],
    ["another host", { Host: "h" }, "SignatureDoesNotMatch 403"],
    ["a host that a proxy has rewritten", { Host: "inner", "X-Forwarded-Host": "h:9000" }, "example"],
    [
      "a host and port that a proxy has rewritten",
      { Host: "i", "X-Forwarded-Host": "h", "X-Forwarded-Port": "9000" },
      "example",
    ],
    [
      "a signature that is one character short",
      { Authorization: signed.Authorization.slice(0, -1) },
      "SignatureDoesNotMatch 403",
    ],
    ["an unknown key", { Authorization: signed.Authorization.replace("AKIA", "AKIB") }, "InvalidAccessKeyId 403"],
    [
      "another day",
      { Authorization: signed.Authorization.replace("/20130524", "/20130523") },
      "AuthorizationHeaderMalformed 400",
    ],
    [
      "another service",
      { Authorization: signed.Authorization.replace("/s3/", "/ec2/") },
      "AuthorizationHeaderMalformed 400",
    ],
    [
      "no signature",
      { Authorization: signed.Authorization.replace(/, Signature.*/, "") },
      "AuthorizationHeaderMalformed 400",
    ],
    ["only the algorithm", { Authorization: "AWS4-HMAC-SHA256" }, "AuthorizationHeaderMalformed 400"],
    [
      "invalid signed headers",
      { Authorization: signed.Authorization.replace("host;", "__proto__;constructor;host;") },
      "SignatureDoesNotMatch 403",
    ],
    ["host not signed", { Authorization: signed.Authorization.replace("host;", "") }, "AccessDenied 403"],
    ["another scheme", { Authorization: "Digest x" }, "InvalidArgument 400"],
    ["an application's own token", { Authorization: "Bearer x" }, "anonymous"],
    ["empty", { Authorization: "" }, "anonymous"],
  ])("identifies the caller or gives S3's error code: %s", (_, change, expected) => {
    const headers = Object.entries({ ...signed, ...change }).filter((entry) => entry[1] !== undefined);
    expect(outcome("GET /b/k", Object.fromEntries(headers) as Record<string, string>)).toBe(expected);
  });

  it("allows 15 minutes of clock skew", () => {
    expect(outcome("GET /b/k", signed, nowMs + 14 * minute)).toBe("example");
    expect(outcome("GET /b/k", signed, nowMs + 14 * minute + 1)).toBe("RequestTimeTooSkewed 403");
    expect(outcome("GET /b/k", signed, nowMs - 16 * minute)).toBe("example");
    expect(outcome("GET /b/k", signed, nowMs - 16 * minute - 1)).toBe("RequestTimeTooSkewed 403");
  });

  it("treats an expired key as unknown, and a disabled one too unless the request proves its secret", () => {
    const attempt = (change) => () =>
      authenticate(headOf("GET /b/k", signed), { ...options, credentials: keysOf({ ...exampleKey, ...change }) });
    expect(attempt({ expiresAtMs: nowMs })).toThrow("does not exist");
    expect(attempt({ isEnabled: false })).toThrow(/is disabled.*key enable/);
    for (const change of [{ secretKey: "another" }, { expiresAtMs: nowMs }, { revokedAtMs: nowMs }])
      expect(attempt({ isEnabled: false, ...change })).toThrow("does not exist");
  });

  it("a new secret takes effect at once", () => {
    const { credentials } = options;
    expect(outcome("GET /b/k", signed)).toBe("example");
    const changed = { ...exampleKey, secretKey: "another secret" };
    credentials.install({ clusterId: "test", revision: 2, credentials: [changed], anonymousRules: [] });
    expect(outcome("GET /b/k", signed)).toBe("SignatureDoesNotMatch 403");
    credentials.install({ clusterId: "test", revision: 3, credentials: [exampleKey], anonymousRules: [] });
    expect(outcome("GET /b/k", signed)).toBe("example");
  });
});

describe("SigV4 canonical request", () => {
  it("normalizes repeated and folded headers, valueless parameters and parameter order", () => {
    const canonical = [
      "GET",
      "/b/a%2Bb",
      "a=1&a-b=&prefix=x%2Fy%20z&uploads=",
      "host:h\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:20130524T000000Z\nx-amz-meta-a:1,2, 3\nx-amz-meta-b:x y\n",
      "host;x-amz-content-sha256;x-amz-date;x-amz-meta-a;x-amz-meta-b",
      "UNSIGNED-PAYLOAD",
    ].join("\n");
    const headers = {
      host: "h",
      "x-amz-date": "20130524T000000Z",
      "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
      "x-amz-meta-a": "1, 2, 3",
      "x-amz-meta-b": "x \t  y",
      authorization: signV4(canonical),
    };
    // Another client escapes the slash and leaves the space unescaped; both are equivalent.
    const head = headOf("GET /b/a+b?uploads&prefix=x/y+z&a-b=&a=1", headers);
    const rawHeaders = ["X-Amz-Meta-A", "1", "X-Amz-Meta-A", "2, 3"];
    expect(authenticate({ ...head, rawHeaders }, options).identity.name).toBe("example");
    expect(() => authenticate(head, options)).toThrow("signature");
  });
});

describe("a presigned SigV4 URL", () => {
  const query = {
    "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
    "X-Amz-Credential": "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request",
    "X-Amz-Date": "20130524T000000Z",
    "X-Amz-Expires": "3600",
    "X-Amz-SignedHeaders": "host",
  };

  function presign(change: Readonly<Record<string, string>> = {}, host = "h"): string {
    const parameters = Object.entries({ ...query, ...change });
    const text = parameters.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&");
    const signature = signV4(`GET\n/b/k\n${text}\nhost:${host}\n\nhost\nUNSIGNED-PAYLOAD`).split("Signature=")[1];
    return `GET /b/k?${text}&X-Amz-Signature=${signature}`;
  }

  it.each([
    ["as it was signed", presign(), "example"],
    ["another parameter", `${presign()}&versionId=1`, "SignatureDoesNotMatch 403"],
    ["valid for 0 seconds", presign({ "X-Amz-Expires": "0" }), "AccessDenied 403"],
    ["a negative validity", presign({ "X-Amz-Expires": "-7" }), "AccessDenied 403"],
    ["valid for a week", presign({ "X-Amz-Expires": "604800" }), "example"],
    ["valid for more than a week", presign({ "X-Amz-Expires": "604801" }), "AccessDenied 403"],
    ["a validity that is not a number", presign({ "X-Amz-Expires": "some" }), "AuthorizationQueryParametersError 400"],
    ["no date", presign().replace(/X-Amz-Date=[^&]*&/, ""), "AuthorizationQueryParametersError 400"],
    ["a date in the wrong format", presign({ "X-Amz-Date": "2013-05-24" }), "AuthorizationQueryParametersError 400"],
    ["no key", presign({ "X-Amz-Credential": "x" }), "AuthorizationQueryParametersError 400"],
    ["another algorithm", presign({ "X-Amz-Algorithm": "AWS4-ECDSA" }), "AuthorizationQueryParametersError 400"],
  ])("identifies the caller or gives S3's error code: %s", (_, request, expected) => {
    expect(outcome(request, { host: "h" })).toBe(expected);
  });

  it.each([
    ["photos.s3.example.com", "photos.localhost:9000", "example"],
    ["s3.example.com", "localhost:9000", "example"],
    ["photos.s3.example.com", "private.localhost", "SignatureDoesNotMatch 403"],
    ["photos.s3.example.com", "localhost", "SignatureDoesNotMatch 403"],
    ["s3.example.com", "private.localhost", "SignatureDoesNotMatch 403"],
  ])("is valid for a forwarded host only if Host names the same bucket: %s as %s", (signedHost, host, expected) => {
    expect(outcome(presign({}, signedHost), { host, "x-forwarded-host": signedHost })).toBe(expected);
    const forwarded = { host, "x-forwarded-host": signedHost, "x-forwarded-port": "8443" };
    expect(outcome(presign({}, `${signedHost}:8443`), forwarded)).toBe(expected);
  });

  it("is valid only from signing until expiry, and is refused together with an Authorization header", () => {
    const hour = 3_600_000;
    expect(outcome(presign(), { host: "h" }, Date.UTC(2013, 4, 24) + hour - 1)).toBe("example");
    expect(outcome(presign(), { host: "h" }, Date.UTC(2013, 4, 24) + hour)).toBe("AccessDenied 403");
    expect(outcome(presign(), { host: "h" }, Date.UTC(2013, 4, 24) - hour)).toBe("AccessDenied 403");
    expect(outcome(presign(), { host: "h", authorization: signed.Authorization })).toBe("InvalidArgument 400");
  });

  it("accepts only the payload hash that it was signed for", () => {
    const hash = "0".repeat(64);
    const text = presign({ "X-Amz-Content-Sha256": hash }).split("?")[1]?.split("&X-Amz-Signature")[0];
    const signature = signV4(`PUT\n/b/k\n${text?.split("&").sort().join("&")}\nhost:h\n\nhost\n${hash}`).split(
      "Signature=",
    )[1];
    const headers = { host: "h", "x-amz-content-sha256": "UNSIGNED-PAYLOAD" };
    const head = headOf(`PUT /b/k?${text}&X-Amz-Signature=${signature}`, headers);
    expect(authenticate(head, options).payload).toEqual({ kind: "sha256", sha256: hash });
  });
});

describe("SigV2", () => {
  const date = "Fri, 24 May 2013 00:00:00 GMT";
  const sign = (text: string): string => createHmac("sha1", exampleKey.secretKey).update(text).digest("base64");
  const authorization = (text: string): string => `AWS ${exampleKey.accessKey}:${sign(text)}`;

  it.each([
    ["date", { date, authorization: authorization(`GET\n\n\n${date}\n/b/k?acl`) }, "example"],
    [
      "x-amz-date",
      { "x-amz-date": date, authorization: authorization(`GET\n\n\n\nx-amz-date:${date}\n/b/k?acl`) },
      "example",
    ],
    [
      "an extra x-amz header",
      { date, "x-amz-acl": "a", authorization: authorization(`GET\n\n\n${date}\n/b/k?acl`) },
      "SignatureDoesNotMatch 403",
    ],
    ["no date", { authorization: authorization("GET\n\n\n\n/b/k?acl") }, "AccessDenied 403"],
    ["a bad date", { "x-amz-date": "Bad Date", authorization: authorization("") }, "AccessDenied 403"],
    ["an empty date", { "x-amz-date": "", authorization: authorization("") }, "AccessDenied 403"],
    [
      "before 1970",
      { "x-amz-date": "Tue, 07 Jul 1950 21:53:04 GMT", authorization: authorization("") },
      "AccessDenied 403",
    ],
    [
      "long ago",
      { "x-amz-date": "Tue, 07 Jul 2010 21:53:04 GMT", authorization: authorization("") },
      "RequestTimeTooSkewed 403",
    ],
    [
      "in 9999",
      { "x-amz-date": "Tue, 07 Jul 9999 21:53:04 GMT", authorization: authorization("") },
      "RequestTimeTooSkewed 403",
    ],
    ["nonsense", { date, authorization: "AWS HAHAHA" }, "InvalidArgument 400"],
    [
      "an unknown key",
      { date, authorization: "AWS AKIAIGR7ZNNBHC5BKSUB:FWeDfwojDSdS2Ztmpfeubhd9isU=" },
      "InvalidAccessKeyId 403",
    ],
  ])("in the header, identifies the caller or gives S3's error code: %s", (_, headers, expected) => {
    expect(outcome("GET /b/k?prefix=x&acl", headers as unknown as Record<string, string>)).toBe(expected);
  });

  it.each([
    ["spaces within a value", "/b/k", { "x-amz-meta-a": "b  c" }, "x-amz-meta-a:b  c\n/b/k"],
    ["a name beyond ASCII as it is typed", "/b/%c3%bc%20", {}, "/b/ü%20"],
    ["a parameter that only MinIO's clients sign", "/b/k?retention", {}, "/b/k?retention"],
    ["a parameter that only MinIO's clients leave out", "/b?object-lock", {}, "/b"],
  ])("in the header, accepts %s", (_, url, headers, end) => {
    const signature = authorization(`GET\n\n\n${date}\n${end}`);
    expect(outcome(`GET ${url}`, { ...headers, date, authorization: signature })).toBe("example");
  });

  it("the holder of a presigned URL cannot add object-lock", () => {
    const expires = String(nowMs / 1000 + 60);
    const signature = encodeURIComponent(sign(`PUT\n\n\n${expires}\n/b`));
    const url = `PUT /b?AWSAccessKeyId=${exampleKey.accessKey}&Signature=${signature}&Expires=${expires}`;
    expect([outcome(url, {}), outcome(`${url}&object-lock`, {})]).toEqual(["example", "SignatureDoesNotMatch 403"]);
  });

  function checkOperation(request: string, level: Level, headers: Readonly<Record<string, string>> = {}): void {
    const head = headOf(request, headers);
    const operation = operationOf(head.method, level, { query: head.query, header: (name) => head.headers[name] });
    checkOperationIsSigned(head, { parameter: operation?.parameter });
  }
  const link = "AWSAccessKeyId=a&Signature=b&Expires=1";

  it.each([
    ["PUT /b/k?retention", "object"],
    ["PUT /b/k?legal-hold", "object"],
    ["GET /b/k?attributes", "object"],
    ["DELETE /b?encryption", "bucket"],
    ["DELETE /b?cors&publicAccessBlock", "bucket"],
    ["GET /b?policyStatus", "bucket"],
  ] as const)("refuses %s in a presigned URL, but not with a signature in the header", (request, level) => {
    expect(() => checkOperation(`${request}&${link}`, level)).toThrow("does not cover the parameter");
    expect(() => checkOperation(request, level, { authorization: authorization("") })).not.toThrow();
    expect(() => checkOperation(`${request}&X-Amz-Signature=b`, level)).not.toThrow();
  });

  it.each([
    ["PUT /b/k?uploadId=a&partNumber=1", "object"],
    ["GET /b/k?session=mine", "object"],
    ["GET /b?list-type=2", "bucket"],
  ] as const)("accepts %s in a presigned URL", (request, level) => {
    expect(() => checkOperation(`${request}&${link}`, level)).not.toThrow();
  });

  it("verifies a presigned URL, including its hoisted headers", () => {
    const expires = String(nowMs / 1000 + 60);
    const signature = sign(`PUT\n\ntext/plain\n${expires}\nx-amz-acl:private\n/b/k`);
    const url =
      `PUT /b/k?x-amz-acl=private&content-type=text%2Fplain&AWSAccessKeyId=${exampleKey.accessKey}` +
      `&Signature=${encodeURIComponent(signature)}&Expires=${expires}`;
    expect(outcome(url, {})).toBe("example");
    expect(outcome(url, { "x-amz-acl": "private" })).toBe("example");
    expect(outcome(url, { "x-amz-copy-source": "b/secret" })).toBe("SignatureDoesNotMatch 403");
    expect(outcome(url.replace("acl=private", "acl=public"), { "x-amz-acl": "private" })).toBe(
      "SignatureDoesNotMatch 403",
    );
    expect(outcome(url, {}, nowMs + 60_000)).toBe("AccessDenied 403");
    expect(outcome(url.replace(/Expires.*/, ""), {})).toBe("AccessDenied 403");
  });
});
