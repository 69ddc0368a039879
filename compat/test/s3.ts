import { createHash } from "node:crypto";
import { once } from "node:events";
import { request as sendRequest } from "node:https";
import { text } from "node:stream/consumers";
import aws4 from "aws4";
import type { Request } from "../0.9.0/routes.js";
import type { SecureCluster } from "./secure-cluster.js";
import type { Shape } from "./shape.js";

/** Sends a signed request to the gateway, over TLS and with a check of its certificate. */
export async function askS3(
  cluster: Pick<SecureCluster, "s3Address" | "login">,
  [route, given = {}, body = ""]: Request,
  key = cluster.login.key,
) {
  const [method, path] = route.split(" ");
  const [hostname, port] = cluster.s3Address.split(":");
  const headers = {
    "Content-Type": "application/octet-stream",
    ...given,
    ...(body !== "" && { "Content-MD5": createHash("md5").update(body).digest("base64") }),
  };
  const signed = aws4.sign(
    { service: "s3", region: "us-east-1", hostname, port, method, path, headers, body },
    { accessKeyId: key.accessKey, secretAccessKey: key.secretKey },
  );
  const request = sendRequest({ ...signed, ca: cluster.login.authority, agent: false }).end(body);
  const [response] = await once(request, "response");
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

/** The content of the first XML element of this name. */
export function elementIn(xml: string, name: string): string | undefined {
  return new RegExp(`<${name}>([^<]*)<`).exec(xml)?.[1];
}

/** The status, the error code, and the names of headers and XML elements. */
export function shapeOfS3({ status, headers, body }: Awaited<ReturnType<typeof askS3>>): Shape {
  const ownHeaders = Object.keys(headers).filter((name) => !/^(connection|date|transfer-encoding)$/.test(name));
  const elements = [...body.matchAll(/<(\w+)/g)].map(([, name]) => name);
  return {
    status: `${status} ${elementIn(body, "Code") ?? ""}`.trim(),
    ...Object.fromEntries([
      ...ownHeaders.map((name) => [name, "header"]),
      ...elements.map((name) => [name, "element"]),
    ]),
  };
}
