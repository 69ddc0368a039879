import { compilePolicy, decide, parseAccessRule } from "@quorumfs/core";

export const arn = (name: string) => `arn:aws:s3:::${name}`;
export const allow = (Action, Resource, more = {}) => ({ Effect: "Allow", Action, Resource, ...more });
export const deny = (Action, Resource, more = {}) => ({ Effect: "Deny", Action, Resource, ...more });
export const textOf = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
export const policy = (...statements) => compilePolicy(textOf(...statements), { title: "policy p" });
export const bucketPolicy = (...statements) =>
  compilePolicy(textOf(...statements), { title: "the bucket", bucket: "box" });
export const user = (more = {}, ...rules: string[]) => ({
  kind: "key",
  name: "app",
  rules: rules.map(parseAccessRule),
  ...more,
});
export const anonymous = { kind: "anonymous", rules: [] };
export const nowMs = Date.parse("2030-06-01T12:00:00Z");

/** @param target `BUCKET/PATH` */
export function ask(identity, action: string, target = "", { bucket: ofBucket = [], origin = {}, ...more } = {}) {
  const [bucket, ...path] = target.split("/");
  const request = { action, bucket: bucket || undefined, path: path.length > 0 ? path.join("/") : undefined, ...more };
  return decide(
    { identity, request, origin: { address: "10.1.2.3", isEncrypted: true, ...origin }, wallMs: nowMs },
    ofBucket,
  );
}
