/** Formats values for tables. Programs get exact values with `-o json`. */
import type { FileInfo, FileLock, VersionInfo, VoteInfo } from "@quorumfs/client";
import { formatBytes, hasEnvelope, isContentHash } from "@quorumfs/core";

/** `2026-11-20 13:05:59Z`: in UTC, so that it means the same on every machine. */
export function timeText(time: FileInfo["modifiedAt"]): string {
  return `${time.toISOString().slice(0, 19).replace("T", " ")}Z`;
}

export function nodesText(nodes: readonly number[]): string {
  return nodes.length === 0 ? "none" : nodes.toSorted((a, b) => a - b).join(", ");
}

export function sizeText(bytes: number): string {
  return bytes < 1024 ? formatBytes(bytes) : `${formatBytes(bytes)} (${bytes} bytes)`;
}

/** Everything about a file, as a block. */
export function fileBlock(file: FileInfo & VoteInfo): string {
  const facts: [string, string][] = [
    ["version", String(file.version)],
    ...(file.versionId === undefined ? [] : [["version id", file.versionId] satisfies [string, string]]),
    ...(file.lock ? [["lock", lockText(file.lock)] satisfies [string, string]] : []),
    ["size", sizeText(file.size)],
    [
      "etag",
      hasEnvelope(file)
        ? `${file.etag} (of ciphertext)`
        : isContentHash(file.etag)
          ? file.etag
          : `${file.etag} (of parts; no SHA-256)`,
    ],
    ["modified", timeText(file.modifiedAt)],
    ["acknowledged", `by DataNodes ${nodesText(file.acknowledged)} of ${nodesText(file.replicas)}`],
    ["durability", file.durability],
    ...Object.entries(file.attributes).map(([key, value]): [string, string] => ["attribute", `${key}=${value}`]),
  ];
  return [printable(file.name), ...facts.map(([label, value]) => `  ${label.padEnd(13)} ${printable(value)}`)].join(
    "\n",
  );
}

/** A file on one line, for commands that handle many files. */
export function fileLine(file: FileInfo & VoteInfo): string {
  const votes = `on ${nodesText(file.acknowledged)} of ${nodesText(file.replicas)}`;
  const facts = [`version ${file.version}`, formatBytes(file.size), votes, file.durability, file.etag];
  return `${printable(file.name)}  ${facts.join("  ")}`;
}

/** A file as `ls` shows it. */
export function listingLine({ size, modifiedAt, version, name }: FileInfo): string {
  return `${formatBytes(size).padStart(10)}  ${timeText(modifiedAt)}  ${`version ${version}`.padEnd(18)}  ${printable(name)}`;
}

/** A version as `ls --versions` shows it. */
export function versionLine({
  size,
  modifiedAt,
  versionId,
  name,
  isLatest,
  isDeleteMarker,
  lock,
}: VersionInfo): string {
  const id = `${isLatest ? "current" : "version"} ${versionId}`.padEnd(18);
  const line = `${(isDeleteMarker ? "deleted" : formatBytes(size)).padStart(10)}  ${timeText(modifiedAt)}  ${id}  ${printable(name)}`;
  return lock ? `${line}  (${lockText(lock)})` : line;
}

export function lockText({ retention, legalHold }: FileLock = { legalHold: false }): string {
  const parts = [retention && `${retention.mode} until ${timeText(retention.until)}`, legalHold && "legal hold"];
  return parts.filter(Boolean).join(", ") || "not locked";
}

// Control characters, on which terminals act, and invisible marks that reorder or hide what is next to them.
const misleadingCharacters = /[\u0000-\u001f\u007f-\u009f\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufeff]/gu;

/** Escapes characters that could mislead a reader in a terminal. */
export function printable(text: string): string {
  return text.replace(misleadingCharacters, escapeCharacter);
}

// Matches our own colour codes.
const colourCode = /\x1b\[\d*m/y;

/**
 * Like {@link printable}, but keeps newlines and colour codes. Applied to all output as a safety net, in case a caller
 * forgot to escape something.
 */
export function printableLines(text: string): string {
  return text.replace(misleadingCharacters, (character, index: number) => {
    colourCode.lastIndex = index;
    return character === "\n" || colourCode.test(text) ? character : escapeCharacter(character);
  });
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** Quotes a name for the shell. Names with unprintable characters need bash, ksh or zsh. */
export function shellQuote(name: string): string {
  if (/^[\w.,:/-]+$/.test(name)) return name;
  if (printable(name) === name) return `'${name.replaceAll("'", String.raw`'\''`)}'`;
  return `$'${printable(name.replace(/[\\']/g, "\\$&"))}'`;
}
