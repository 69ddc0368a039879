/** Names the keys that a plan takes access from. */
import { anonymousName, type FollowPreview, permitsNoMore } from "@quorumfs/core";
import { anonymousTitle, titlesUsedBy } from "./user-items.js";
import type { Plan, Sides } from "./user-plan.js";

export type UserPreview = Omit<FollowPreview, "keepsAccess" | "settings">;

export function previewOf(plan: Plan, { present, wanted }: Sides): UserPreview {
  const find = (title: string) => (present.get(title) ?? wanted.get(title))?.permissions;
  const missed = plan.missed.map(({ title }) => title);
  const disabled = new Set([...dependents(missed, wanted), ...dependents(missed, present)]);
  const narrowing = plan.arrivals.filter(
    ({ own, permissions }) => own && !permitsNoMore(own.permissions, permissions, find),
  );
  const changed = [...narrowing.map(({ item }) => item), ...plan.deletedDocuments, ...plan.confined];
  const deleted = plan.deletedKeys.map(({ name }) => name);
  const narrowed = dependents(
    changed.map(({ title }) => title),
    present,
  );
  const unseen = plan.arrivals.filter(({ replacesUnseen }) => replacesUnseen).map(({ item }) => item.title);
  return {
    missed,
    disabled: [...disabled].filter((name) => name !== anonymousName).sort(),
    deleted,
    narrowed: narrowed.filter((name) => !disabled.has(name) && !deleted.includes(name)),
    replaced: unseen.filter((title) => !missed.includes(title)),
  };
}

/** The names of the working keys that depend on any of these items. */
function dependents(titles: readonly string[], items: Sides["present"]): string[] {
  const keys = [...items.values()].filter((one) => (one.key ?? one.title === anonymousTitle) && !one.isLocal);
  return keys.flatMap((key) => {
    const used = titlesUsedBy([key], (title) => items.get(title)?.permissions);
    return key.permissions.enabled && titles.some((title) => used.has(title)) ? key.name : [];
  });
}
