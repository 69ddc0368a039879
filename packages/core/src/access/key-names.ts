/** The names by which people know an access key. Its own name may be one that they have never seen. */

export interface NamedKey {
  readonly name: string;
  readonly label?: string | undefined;
  /** Newest first. */
  readonly pairs: readonly { readonly accessKey: string }[];
}

/**
 * People know a key by the access key that they have chosen for it, such as MinIO's root user `admin`, whose key is
 * named `root`. A generated access key means nothing to them.
 */
export function userNameOf(name: string, accessKey: string | undefined): string {
  return accessKey === undefined || /^[A-Z\d]{16,}$/.test(accessKey) ? name : accessKey;
}

/** The name under which the console lists a key. */
export function shownNameOf({ name, label, pairs }: NamedKey): string {
  return label || userNameOf(name, pairs[0]?.accessKey);
}

/**
 * The keys that a text stands for: the one of that name, or else the one with that access key, or else all with that
 * label. Users choose labels freely, so a label never hides another key.
 */
export function keysKnownAs<Key extends NamedKey>(text: string, keys: readonly Key[]): readonly Key[] {
  const named =
    keys.find(({ name }) => name === text) ??
    keys.find(({ pairs }) => pairs.some(({ accessKey }) => accessKey === text));
  return named ? [named] : keys.filter(({ label }) => label === text);
}
