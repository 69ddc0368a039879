/**
 * Where a new machine gets the cluster secret if the machines share only MinIO's root user. Pure.
 *
 * A machine that has lost its volume looks like a new one. So, as in founding, only the first of the peers makes a
 * secret, and only when every other peer has answered that it has none.
 */

/** `secret` is empty if the peer has none. `failure` completes a sentence that begins with its address. */
export type SecretAnswer = { readonly address: string } & ({ readonly secret: string } | { readonly failure: string });

export type SecretSource =
  | { readonly kind: "peer"; readonly address: string; readonly secret: string }
  | { readonly kind: "new" }
  /** `obstacle` completes "waiting for ...". */
  | { readonly kind: "wait"; readonly obstacle: string };

export function secretSource(self: string, peers: readonly string[], answers: readonly SecretAnswer[]): SecretSource {
  const offers = answers.filter((answer) => "secret" in answer).filter(({ secret }) => secret !== "");
  const [offer] = offers;
  const other = offers.find(({ secret }) => secret !== offer?.secret);
  if (offer && other) return waitFor(`an operator: ${offer.address} and ${other.address} belong to different clusters`);
  if (offer) return { kind: "peer", ...offer };
  const problems = answers.flatMap((answer) => ("failure" in answer ? `${answer.address} ${answer.failure}` : []));
  if (problems.length > 0) return waitFor(`the cluster secret from a peer: ${problems.join("; ")}`);
  return peers[0] === self ? { kind: "new" } : waitFor(`${peers[0]} to make the cluster secret`);
}

function waitFor(obstacle: string): SecretSource {
  return { kind: "wait", obstacle };
}
