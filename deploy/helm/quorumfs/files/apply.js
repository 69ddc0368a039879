// Makes the cluster match the values, and publishes the certificate of its authority.
const { execFileSync } = process.getBuiltinModule("node:child_process");
const { readFileSync } = process.getBuiltinModule("node:fs");

const { CONFIG_MAPS, TOKEN_FILE, DECLARED, PRUNE, UNPRUNED } = process.env;

const run = (args, input) => execFileSync("quorumfs", args, { input, stdio: ["pipe", "inherit", "inherit"] });
const ask = (...args) => execFileSync("quorumfs", args, { encoding: "utf8" });

async function publishAuthority() {
  const response = await fetch(`${CONFIG_MAPS}-authority`, {
    method: "PATCH",
    body: JSON.stringify({ data: { "ca.crt": ask("cert", "authority", "-") } }),
    headers: {
      Authorization: `Bearer ${readFileSync(TOKEN_FILE, "utf8")}`,
      "Content-Type": "application/merge-patch+json",
    },
    signal: AbortSignal.timeout(30_000),
  });
  if (!response.ok) throw new Error(`Kubernetes answers ${response.status}: ${await response.text()}`);
}

async function apply() {
  await publishAuthority();
  const applyFile = (file, ...flags) => run(["apply", "-", ...flags], JSON.stringify(file, null, 2));
  const values = { ...JSON.parse(DECLARED), name: "Helm's values" };
  // An empty list must end the access that it had, but prune nothing. So it gets a run of its own.
  const lacksList = !values.buckets || !values.keys;
  const isPruning = PRUNE === "true";
  if (!isPruning || lacksList) applyFile({ buckets: [], keys: [], ...values });
  if (isPruning) applyFile(values, "--prune");
  applyFile({ keys: [], ...JSON.parse(UNPRUNED), name: "Helm's monitoring" });
}

// A failed command prints its own error, and its exit code tells Kubernetes whether another attempt can help.
apply().catch(({ message, cause, status }) => {
  console.error(cause ? `${message}: ${cause.message}` : message);
  process.exit(status ?? 1);
});
