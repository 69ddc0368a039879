/** The calls of MinIO's admin API, as a gateway passes them to the SuperNode. */

/**
 * `name` is what the task is about: the access key of a user or of a service account, or the name of a group, a policy
 * or a bucket. Tasks that attach policies take `user/ACCESS_KEY` or `group/NAME`. `names` are members, policies, or the
 * users whose service accounts are listed. `reset-user` is `add-user`, and deletes the user's service accounts too.
 */
export type AdminTask =
  | "info"
  | `${"get" | "set"}-quota`
  | `${"add" | "reset" | "remove" | "get" | "enable"}-user`
  | `${"add" | "remove"}-members`
  | `${"get" | "enable"}-group`
  | `${"set" | "remove" | "get"}-policy`
  | `${"attach" | "detach" | "replace"}-policies`
  | `${"add" | "update" | "remove" | "get"}-account`
  | `list-${"users" | "groups" | "policies" | "entities" | "accounts" | "all-accounts"}`;

/** Why a task was not done, in the cases that MinIO's clients tell apart. */
export const adminObstacles = [
  "no-user",
  "no-group",
  "no-policy",
  "no-account",
  "no-bucket",
  "not-a-user",
  "access-key-taken",
  "group-not-empty",
  "policy-in-use",
  "unchanged",
] as const;

export type AdminObstacle = (typeof adminObstacles)[number];
