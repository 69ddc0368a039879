import { readdirSync, readFileSync } from "node:fs";
import { defineConfig } from "oxlint";

// Where the world may be touched. Everything else gets clock, randomness, network, disk and log handed in, so that
// whole clusters run on virtual time (docs/design/ARCHITECTURE.md, "The core decides, the shell acts").
const adapters = ["packages/*/src/**/adapters/**/*.ts", "packages/*/src/**/adapters.ts", "packages/*/src/bin.ts"];

const testSupport = "packages/test-support/src/**/*.ts";

const worldGlobals = [
  ["Date", "the clock port"],
  ["performance", "the clock port"],
  ["setTimeout", "the clock port"],
  ["setInterval", "the clock port"],
  ["setImmediate", "the clock port"],
  ["crypto", "the randomness port"],
].map(([name, port]) => ({ name, message: `Only adapters touch it: take ${port}.` }));

const worldProperties = [
  { object: "Math", property: "random", message: "Only adapters touch it: take the randomness port." },
  { object: "process", property: "hrtime", message: "Only adapters touch it: take the clock port." },
  ...worldGlobals.map(({ name, message }) => ({ object: "globalThis", property: name, message })),
];

const worldModules = [
  {
    regex: "^(@grpc/grpc-js|lmdb|(node:)?(fs|timers)(/promises)?)$",
    message: "Only adapters touch it: take a port.",
  },
  {
    regex: "^(node:)?crypto$",
    importNames: ["randomBytes", "randomFill", "randomFillSync", "randomInt", "randomUUID", "webcrypto"],
    message: "Only adapters touch it: take the randomness port.",
  },
];

/** @returns a pattern for what follows `@quorumfs/` and names none of these packages, nor an entry of one. The linter's patterns
 *  know no look-ahead, so it goes letter by letter. */
function noneOf(names) {
  const ended = names.includes("");
  const letters = [...new Set(names.filter((name) => name !== "").map((name) => name[0]))];
  const others = [...letters, ...(ended ? ["/"] : [])].map((letter) => letter.replace(/[/-]/, "\\$&")).join("");
  const longer = letters.map(
    (letter) => letter + noneOf(names.filter((name) => name[0] === letter).map((name) => name.slice(1))),
  );
  return `(${[ended ? "/(.*[^a-z-]|$)" : "$", others === "" ? "." : `[^${others}]`, ...longer].join("|")})`;
}

const packageNames = readdirSync(new URL("packages", import.meta.url)).filter((name) => !name.startsWith("."));
// What a package may import of ours is what its package.json declares; testkit checks that against the allowed graph.
const packages = packageNames.map((name) => {
  const manifest = JSON.parse(readFileSync(new URL(`packages/${name}/package.json`, import.meta.url), "utf8"));
  const ours = Object.keys(manifest.dependencies ?? {}).filter((dependency) => dependency.startsWith("@quorumfs/"));
  const boundary =
    name === "core"
      ? { regex: "^[^.]", message: "core imports nothing but itself." }
      : {
          regex: `^@quorumfs/${noneOf(ours.map((dependency) => dependency.slice("@quorumfs/".length)))}`,
          message:
            "Not a dependency of this package. Packages meet through their index, along the graph of docs/design/ARCHITECTURE.md.",
        };
  return { name, patterns: [boundary, { regex: "^(\\.\\./)+[a-z-]+/(src|dist)/", message: "Import the package." }] };
});

// A test takes all that is outside its own package by name.
const sharedByPath = {
  regex: `^(\\.\\./)+(scripts|(packages/)?(${packages.map(({ name }) => name).join("|")}|bench|compat|deploy)/(src|dist|test|web))/`,
  message: "Import the package by name. What it does not export goes through @quorumfs/test-support.",
};

const unsupportedInTests = ["test", "it", "describe"].flatMap((object) => [
  { object, property: "skip", message: "Say what the test needs, with @quorumfs/test-support/needs." },
  { object, property: "todo", message: "Write the test, or leave it out." },
  { object, property: "only", message: "It would skip the file's other tests." },
  { object, property: "concurrent", message: "scripts/test-runtime.cjs runs one test at a time." },
]);

// In a DataNode, `serve` and `maintain` are siblings above `content`.
const dataNodeLayers = Object.entries({ content: "serve|maintain", serve: "maintain", maintain: "serve" }).map(
  ([layer, others]) => ({
    folder: `packages/datanode/src/${layer}`,
    patterns: [
      ...packages.find(({ name }) => name === "datanode").patterns,
      { regex: `^(\\.\\./)+(${others})/`, message: "What serve and maintain share belongs in content." },
    ],
  }),
);

// They look at types; what they need of them comes from the native compiler.
const typed = Object.fromEntries(
  [
    "await-thenable",
    "consistent-type-exports",
    "consistent-type-imports",
    "no-array-delete",
    "no-base-to-string",
    "no-duplicate-type-constituents",
    "no-floating-promises",
    "no-for-in-array",
    "no-implied-eval",
    "no-misused-promises",
    "no-non-null-assertion",
    "no-redundant-type-constituents",
    "no-unnecessary-type-assertion",
    "no-unsafe-argument",
    "no-unsafe-assignment",
    "no-unsafe-call",
    "no-unsafe-enum-comparison",
    "no-unsafe-member-access",
    "no-unsafe-return",
    "no-unsafe-unary-minus",
    "only-throw-error",
    "prefer-promise-reject-errors",
    "prefer-readonly",
    "restrict-plus-operands",
    "restrict-template-expressions",
    "unbound-method",
  ].map((rule) => [`typescript/${rule}`, "error"]),
);

export default defineConfig({
  plugins: ["typescript", "import"],
  options: { typeAware: true, reportUnusedDisableDirectives: "error" },
  categories: { correctness: "off" },
  ignorePatterns: [
    "**/dist/",
    "**/node_modules/",
    "**/coverage/",
    "packages/proto/src/gen/",
    "**/data/",
    "**/logs/",
    "cjs/",
    "types/",
    "packages/testkit/test/install/programs/",
  ],
  rules: Object.fromEntries(
    [
      "no-array-constructor",
      "no-unused-expressions",
      "no-unused-vars",
      ...[
        "ban-ts-comment",
        "no-duplicate-enum-values",
        "no-empty-object-type",
        "no-explicit-any",
        "no-extra-non-null-assertion",
        "no-misused-new",
        "no-namespace",
        "no-non-null-asserted-optional-chain",
        "no-require-imports",
        "no-this-alias",
        "no-unnecessary-type-constraint",
        "no-unsafe-declaration-merging",
        "no-unsafe-function-type",
        "no-wrapper-object-types",
        "prefer-as-const",
        "prefer-namespace-keyword",
        "triple-slash-reference",
      ].map((rule) => `typescript/${rule}`),
    ].map((rule) => [rule, "error"]),
  ),
  overrides: [
    // CommonJS, because Jest and `node --require` load these synchronously, and `quorumfs` starts sooner.
    { files: ["scripts/*.cjs", "packages/cli/bin/*.js"], rules: { "typescript/no-require-imports": "off" } },
    {
      files: ["**/*.ts"],
      rules: {
        ...typed,
        eqeqeq: "error",
        "no-var": "error",
        "prefer-const": "error",
        "prefer-rest-params": "error",
        "prefer-spread": "error",
        "no-unused-vars": ["error", { argsIgnorePattern: "^_", varsIgnorePattern: "^_" }],
        "typescript/switch-exhaustiveness-check": [
          "error",
          { considerDefaultExhaustiveForUnions: false, requireDefaultForNonUnion: true },
        ],
      },
    },
    {
      // Tests need no type annotations.
      files: ["**/test/**/*.ts", testSupport],
      rules: Object.fromEntries(
        Object.keys(typed)
          .filter((rule) => rule.includes("/no-unsafe-"))
          .map((rule) => [rule, "off"]),
      ),
    },
    { files: ["packages/*/src/**/*.ts"], rules: { "import/no-cycle": "error" } },
    {
      // One imported type is enough to tie a whole package into a circle. These packages have none of those either.
      files: ["packages/{supernode,s3-gateway}/src/**/*.ts"],
      excludeFiles: ["packages/s3-gateway/src/body/{request,checked}-body.ts"],
      rules: { "import/no-cycle": ["error", { ignoreTypes: false }] },
    },
    ...packages.flatMap(({ name, patterns }) => [
      {
        files: [`packages/${name}/src/**/*.ts`],
        rules: { "no-restricted-imports": ["error", { patterns: [...patterns, ...worldModules] }] },
      },
      {
        files: adapters.map((glob) => glob.replace("*", name)),
        rules: { "no-restricted-imports": ["error", { patterns }] },
      },
    ]),
    ...dataNodeLayers.flatMap(({ folder, patterns }) => [
      {
        files: [`${folder}/**/*.ts`],
        rules: { "no-restricted-imports": ["error", { patterns: [...patterns, ...worldModules] }] },
      },
      { files: [`${folder}/**/adapters/**/*.ts`], rules: { "no-restricted-imports": ["error", { patterns }] } },
    ]),
    {
      files: ["packages/*/src/**/*.ts"],
      excludeFiles: [...adapters, testSupport],
      rules: {
        "no-restricted-globals": ["error", ...worldGlobals],
        "no-restricted-properties": ["error", ...worldProperties],
      },
    },
    {
      files: ["packages/console/web/src/**/*.ts"],
      rules: {
        "no-restricted-properties": [
          "error",
          ...["getOrInsert", "getOrInsertComputed", "toHex", "fromHex", "toBase64", "fromBase64"].map((property) => ({
            property,
            message: "The oldest browsers that we support lack it.",
          })),
        ],
      },
    },
    { files: ["**/test/**/*.ts"], rules: { "no-restricted-imports": ["error", { patterns: [sharedByPath] }] } },
    { files: ["**/test/**/*.ts"], rules: { "no-restricted-properties": ["error", ...unsupportedInTests] } },
    { files: [testSupport], rules: { "no-restricted-imports": "off" } },
  ],
});
