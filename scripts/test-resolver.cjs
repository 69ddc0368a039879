// Leads the tests' imports to the sources, never to a stale build. `moduleNameMapper` could do that too, but Jest would then resolve
// every import again for each test file, while it remembers a resolver's answers.
const { existsSync } = process.getBuiltinModule("node:fs");
const { join } = process.getBuiltinModule("node:path");

const root = join(__dirname, "..");

const replaced = new Map([["fast-check", "scripts/seeded-fast-check.mjs"]]);
// The same tests with every store encrypted: nothing else may notice.
if (process.env.QUORUMFS_TEST_ENCRYPTED) {
  replaced.set("@quorumfs/storage", "packages/storage/test/encryption/always-encrypted.ts");
}

module.exports = (request, options) => {
  if (replaced.has(request)) return join(root, replaced.get(request));
  const [, name, topic = ""] = /^@quorumfs\/([a-z0-9-]+)(?:\/([a-z-]+))?$/.exec(request) ?? [];
  if (name !== undefined) return join(root, "packages", name, "src", topic, "index.ts");
  // Our sources import "./name.js" and mean "./name.ts".
  if (/^\.\.?\/.*\.js$/.test(request)) {
    const source = join(options.basedir, request.replace(/js$/, "ts"));
    if (!options.basedir.includes("node_modules") && existsSync(source)) return source;
  }
  return options.defaultResolver(request, options);
};
