// Makes the cluster match the values, and publishes the certificate of its authority.
//
// A ConfigMap remembers the keys and the openings of buckets that came from the values, and those that have left them
// end here. Unlike the record of `quorumfs apply`, it also knows those of 0.8.0, and of a cluster that was restored.
const { execFileSync } = process.getBuiltinModule("node:child_process");
const { readFileSync } = process.getBuiltinModule("node:fs");

const { CONFIG_MAPS, TOKEN_FILE, DECLARED, PRUNE, UNPRUNED } = process.env;

const run = (args, input) => execFileSync("quorumfs", args, { input, stdio: ["pipe", "inherit", "inherit"] });
const ask = (...args) => execFileSync("quorumfs", args, { encoding: "utf8" });
const namesOf = (kind) => JSON.parse(ask(kind, "list", "--output=json")).map(({ name }) => name);

/** Returns the data of the release's ConfigMap with this suffix, after merging `data` into it if that is given. */
async function configMap(suffix, data) {
  const response = await fetch(CONFIG_MAPS + suffix, {
    ...(data && { method: "PATCH", body: JSON.stringify({ data }) }),
    headers: {
      Authorization: `Bearer ${readFileSync(TOKEN_FILE, "utf8")}`,
      "Content-Type": "application/merge-patch+json",
    },
    signal: AbortSignal.timeout(30_000),
  });
  if (!response.ok) throw new Error(`Kubernetes answers ${response.status}: ${await response.text()}`);
  return (await response.json()).data ?? {};
}

/** Lines such as `key app` and `public site`. */
function grantsOf({ keys = [], buckets = [] }) {
  const openings = (bucket) => ["public", "acl", "policy"].filter((field) => (bucket[field] ?? "none") !== "none");
  return [
    ...keys.map(({ name }) => `key ${name}`),
    ...buckets.flatMap((bucket) => openings(bucket).map((field) => `${field} ${bucket.name}`)),
  ];
}

async function apply() {
  await configMap("-authority", { "ca.crt": ask("cert", "authority", "-") });

  const grants = [DECLARED, UNPRUNED].flatMap((file) => grantsOf(JSON.parse(file)));
  const earlier = (await configMap("-grants")).grants?.split("\n") ?? [];
  const [keys, buckets] = [namesOf("key"), namesOf("bucket")];
  for (const [kind, name] of earlier.filter((one) => !grants.includes(one)).map((one) => one.split(" "))) {
    if (kind === "key" && keys.includes(name)) run(["key", "delete", name]);
    if (kind !== "key" && buckets.includes(name)) run(["bucket", "set", name, "--public=none"]);
  }

  // Remembered first, since `apply` may fail halfway. A key that was made by hand counts only once it has succeeded.
  const isMadeByHand = (grant) => !earlier.includes(grant) && keys.some((name) => grant === `key ${name}`);
  await configMap("-grants", { grants: grants.filter((grant) => !isMadeByHand(grant)).join("\n") });
  const named = (name, file) => JSON.stringify({ ...JSON.parse(file), name }, null, 2);
  run(["apply", "-", `--prune=${PRUNE}`], named("Helm's values", DECLARED));
  run(["apply", "-"], named("Helm's monitoring", UNPRUNED));
  await configMap("-grants", { grants: grants.join("\n") });
}

// A failed command prints its own error, and its exit code tells Kubernetes whether another attempt can help.
apply().catch(({ message, cause, status }) => {
  console.error(cause ? `${message}: ${cause.message}` : message);
  process.exit(status ?? 1);
});
