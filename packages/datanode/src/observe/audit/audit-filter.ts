import { tryParseJson } from "@quorumfs/core";
import type { AuditFilter } from "@quorumfs/proto";

/** The fields of an entry that filters use. */
interface Entry {
  readonly at: number;
  readonly bucket?: string;
  readonly path?: string;
  /** The name of the caller's access key. */
  readonly key?: string;
  /** The user, if the key is a service account. */
  readonly user?: string;
  readonly person?: string;
  /** Absent from the log's own notes. */
  readonly outcome?: string;
}

/** Builds a predicate for a filter. The log's own notes match whenever their time and bucket do. */
export function auditMatcher(filter: AuditFilter | undefined): (line: string) => boolean {
  if (!filter) return () => true;
  // An empty string, or an `untilMs` of 0, does not restrict. The outcome "failed" means anything but "ok".
  const { bucket, prefix, key, person, sinceMs, untilMs, outcome } = filter;
  const keys = new Set([key, ...filter.furtherKeys]);
  const keysOfPerson = new Set<string | undefined>(filter.keysOfPerson);
  // Most lines can be rejected without parsing.
  const requiredSubstrings = [
    ...(bucket === "" ? [] : [`"bucket":${JSON.stringify(bucket)}`]),
    ...(key === "" || keys.size > 1 ? [] : [`"key":${JSON.stringify(key)}`]),
  ];
  const matches = ({ at, ...entry }: Entry): boolean => {
    if (at < sinceMs || (untilMs !== 0 && at > untilMs)) return false;
    if (bucket !== "" && entry.bucket !== undefined && entry.bucket !== bucket) return false;
    if (entry.outcome === undefined) return true;
    if (bucket !== "" && entry.bucket !== bucket) return false;
    if (key !== "" && !keys.has(entry.key ?? "")) return false;
    const isOfPerson = entry.person === person || keysOfPerson.has(entry.key) || keysOfPerson.has(entry.user);
    if (person !== "" && !isOfPerson) return false;
    if (outcome === "failed" ? entry.outcome === "ok" : outcome !== "" && entry.outcome !== outcome) return false;
    return (entry.path ?? "").startsWith(prefix);
  };
  return (line) => {
    if (!line.includes('"op":"note"') && !requiredSubstrings.every((text) => line.includes(text))) return false;
    const entry = parse(line);
    return entry !== undefined && matches(entry);
  };
}

/** Malformed lines, such as manual edits, are left for `verify` to report. */
function parse(line: string): Entry | undefined {
  return tryParseJson(line) as Entry | undefined;
}
