/**
 * A Deny of `kms:` actions. As in MinIO, the rights to a file include the use of its named key, so no Allow is needed.
 * The Deny refuses the file itself, and not just its key: the console and some programs hold named keys of their own,
 * and a copy of the ciphertext would open for whoever may read its new name.
 */
import { Pattern } from "./pattern.js";
import type { PolicyElement } from "./element.js";
import type { ActionRequest } from "./question.js";

type KeyTest = (key: string) => boolean;

/**
 * @param names whether the statement's Action names a `kms:` action
 * @returns a test for the requests that it is about; undefined if it is about no use of a key
 */
export function keyUseTest(
  fields: ReadonlyMap<string, PolicyElement>,
  names: (action: string) => boolean,
): ((request: ActionRequest) => boolean) | undefined {
  const [isAboutReads, isAboutWrites] = [names("kms:Decrypt"), names("kms:Encrypt") || names("kms:GenerateDataKey")];
  if (!isAboutReads && !isAboutWrites) return undefined;
  const covers = keyTestOf(fields);
  return ({ action, existing, facts }) => {
    if (action === "s3:PutObject") return isAboutWrites && facts?.namedKey !== undefined && covers(facts.namedKey);
    if (!isAboutReads || (action !== "s3:GetObject" && action !== "s3:GetObjectVersion")) return false;
    // As with tags, a version that has not been looked up counts against the caller.
    if (typeof existing !== "object") return existing === undefined;
    return existing.namedKey !== undefined && covers(existing.namedKey);
  };
}

/** A resource that is not plainly the name of a key, such as an alias, counts against the caller. */
function keyTestOf(fields: ReadonlyMap<string, PolicyElement>): KeyTest {
  const testsOf = (name: string) =>
    fields
      .get(name)
      ?.items()
      .map(({ text }): KeyTest | undefined => {
        const key = /^arn:(?:aws|minio):kms:(?:[^:]*:[^:]*:)?(?:key\/)?([\w.*?-]+)$/.exec(text)?.[1];
        const pattern = key === undefined ? undefined : Pattern.parse(key, { hasWildcards: true });
        return pattern && ((one) => pattern.matches(one) === true);
      });
  const [named, excepted] = [testsOf("Resource"), testsOf("NotResource")];
  return (key) => named?.some((test) => test?.(key) ?? true) ?? !excepted?.some((test) => test?.(key));
}
