// Takes the pods that are about to be deleted out of the cluster. It can be repeated after a failure.
const { execFileSync } = process.getBuiltinModule("node:child_process");

// A failed command prints its own error. A stack trace would push that out of the pod's termination message.
process.on("uncaughtException", ({ message }) => {
  console.error(message);
  process.exit(1);
});

const pods = Number(process.env.PODS);
const run = (...args) => execFileSync("quorumfs", args, { stdio: "inherit" });
const ask = (...args) => JSON.parse(execFileSync("quorumfs", [...args, "--output=json"], { encoding: "utf8" }));
// A pod's address is NAME-INDEX.NAME-pods.NAMESPACE..., unlike node-ID.invalid, which a lost volume leaves behind.
const isLeaving = ({ address }) => Number(/^([^.]+)-(\d+)\.\1-pods\./.exec(address)?.[2]) >= pods;

run("wait", "--in-sync", "--timeout=24h");
const { nodes, replicas } = ask("status");
const removals = nodes.filter(isLeaving).map(({ id }) => `--remove=${id}`);
if (removals.length > 0)
  run("layout", "apply", "--yes", ...removals, ...(replicas > pods ? [`--replicas=${pods}`] : []));
// A DataNode leaves only after it has confirmed that the others hold all its data.
while (ask("node", "list").some(isLeaving)) execFileSync("sleep", ["1"]);
for (const { address } of ask("supernode", "list").filter(isLeaving)) run("supernode", "remove", address);
