// Runs commands that only print, such as `--help` and `--print-config`, one after the other in this process: starting one
// for each takes ten times as long. It takes `[{ words, environment }]` as JSON, and prints the list of their outputs.
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const packageOf = {
  "quorumfs-local": "local-cluster",
  "quorumfs-catalog": "catalog",
  "quorumfs-workload": "workload-generator",
};

const { argv, env, exit, stdout, stderr } = process;
const write = stdout.write.bind(stdout);
const outputs = [];
let onExit;

for (const emitter of [process, stdout, stderr]) emitter.setMaxListeners(0);
process.exit = (code) => (code === 0 ? onExit?.() : exit(code));
stdout.write = (text, onWritten) => {
  outputs[outputs.length - 1] += text;
  onWritten?.();
  return true;
};

for (const { words, environment } of JSON.parse(argv[2])) {
  const [name] = words;
  process.argv = [process.execPath, ...words];
  process.env = { ...env, ...environment };
  outputs.push("");
  if (name === "quorumfs") await runAgain(require.resolve("../../packages/cli/dist/bundle/quorumfs.js"));
  // With a new query, the command runs again. The modules that it imports are loaded only once.
  else await import(`../../packages/${packageOf[name] ?? "server"}/dist/bundle/${name}.js?${outputs.length}`);
}

write(JSON.stringify(outputs), () => exit(0));

/** For a bundle in CommonJS. */
function runAgain(path) {
  delete require.cache[path];
  return new Promise((resolve) => {
    onExit = resolve;
    require(path);
  });
}
