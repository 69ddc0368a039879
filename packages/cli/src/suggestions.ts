/**
 * Guesses what a person meant by an unknown command: first by meaning, then by spelling. It prefers no guess to a wrong
 * one.
 */
import type { Command } from "./command.js";

const suggestionsMax = 3;

/** Our commands, each with its names in shells, mc, rclone, aws and etcdctl. */
const synonyms: Readonly<Record<string, readonly string[]>> = {
  rm: ["del", "remove", "erase", "unlink", "deletefile"],
  "rm -r": ["rmdir", "purge"],
  restore: ["undo", "revert", "rollback"],
  lock: ["retention", "legalhold"],
  "ls --versions": ["versions"],
  "bucket create": ["mb", "mkdir", "mkbucket"],
  "bucket delete": ["rb", "rmbucket"],
  "bucket list": ["buckets", "lsd"],
  ls: ["dir", "ll", "lsl", "lsf"],
  "ls -r": ["tree"],
  mv: ["rename", "ren", "moveto"],
  cp: ["copyto"],
  put: ["push", "set", "write", "pipe", "rcat", "touch"],
  "put --append": ["append"],
  get: ["pull", "fetch"],
  "get --range": ["head"],
  cat: ["read", "less", "more", "type"],
  sync: ["mirror", "rsync"],
  du: ["size", "usage"],
  diff: ["check", "cmp", "compare"],
  find: ["search", "locate"],
  stat: ["info"],
  status: ["info", "about", "health", "ping"],
  doctor: ["health", "check"],
  events: ["log", "logs"],
  "node list": ["nodes", "member", "members"],
  key: ["users"],
  context: ["alias", "remote", "profile", "config", "configure"],
  "--version": ["version"],
};

/** Verbs that mean the same within any group. */
const verbs: readonly (readonly string[])[] = [
  ["create", "add", "new", "make", "mb", "set"],
  ["delete", "remove", "rm", "del", "drop", "rb"],
  ["info", "show", "status", "stat", "get", "describe", "current"],
  ["stop", "pause", "cancel"],
  ["use", "switch", "select"],
];

/** @returns the commands to suggest instead of the word that was typed; often none */
export function suggest(typed: string, choices: readonly Command[], { isInGroup }: { isInGroup: boolean }): string[] {
  const word = typed.toLowerCase();
  const commandsWhere = (matches: (name: string) => boolean): string[] =>
    choices.filter(({ names }) => names.some(matches)).map(({ names }) => names[0]);
  const guesses = [
    commandsWhere((name) => name === word),
    isInGroup
      ? commandsWhere((name) => verbs.some((verbGroup) => verbGroup.includes(name) && verbGroup.includes(word)))
      : Object.keys(synonyms).filter((command) => synonyms[command]?.includes(word)),
    choices
      .filter(({ commands }) => commands?.some(({ names }) => names.includes(word)))
      .map(({ names }) => `${names[0]} ${word}`),
    commandsWhere((name) => isTypo(word, name) || (word.length >= 3 && name.startsWith(word))),
  ];
  return guesses.find((group) => group.length > 0)?.slice(0, suggestionsMax) ?? [];
}

/**
 * Whether two letters are swapped, or one is extra, missing or wrong. In a two-letter word, a wrong letter does not
 * count as a typo.
 */
function isTypo(word: string, name: string): boolean {
  let commonLength = 0;
  while (commonLength < word.length && word[commonLength] === name[commonLength]) commonLength += 1;
  const [typedRest, nameRest] = [word.slice(commonLength), name.slice(commonLength)];
  if (typedRest === nameRest.charAt(1) + nameRest.charAt(0) + nameRest.slice(2)) return true;
  if (Math.max(word.length, name.length) <= 2) return false;
  return typedRest.slice(1) === nameRest || typedRest === nameRest.slice(1) || typedRest.slice(1) === nameRest.slice(1);
}
