// What makes the bundle of `quorumfs` start faster than those of the servers. It is CommonJS, so compile-cache.ts can
// cache all of its bytecode, and load-on-use.ts can put off loading a file until one of its exports is read. A start
// then costs only the files that the command uses, so code that few commands use gets files of its own.
import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { transform } from "esbuild";

const messages = "proto/dist/gen/quorumfs/v1";

/** Each group gets a file of its own. A module that reads a group's export as it loads would always load that file. */
function groupsApart(root) {
  const inFolder = (folder, names) => names.map((name) => `${folder}/${name}.js`);
  const allIn = (folder) =>
    readdirSync(join(root, "packages", folder)).flatMap((name) => (name.endsWith(".js") ? `${folder}/${name}` : []));
  return [
    ...allIn(messages).map((module) => [module]),
    ["cli/dist/adapters/progress-display.js"],
    ["cli/dist/output/table.js"],
    ["service/dist/settings/adapters/read-config-file.js"],
    ["platform/dist/adapters/hash-threads.js"],
    ["security/dist/credentials/session.js"],
    ["client/dist/tracing/operation-tracer.js"],
    inFolder("client/dist/model", [
      "activity",
      "event",
      "explanation",
      "job",
      "layout",
      "process",
      "recovery",
      "scrub",
    ]),
    // Every command uses this. Without a group, what it shares with those above would be in the same files.
    ["client/dist/model/bucket.js"],
  ];
}

// esbuild puts two modules into different files if different entry points reach them. So each group gets an entry point
// that only imports it, and whose output is dropped.
const apart = (groups) => ({
  name: "apart",
  setup({ onResolve, onLoad, initialOptions }) {
    initialOptions.logOverride = { "ignored-bare-import": "silent" };
    onResolve({ filter: /^apart:/ }, ({ path }) => ({ path: path.slice("apart:".length), namespace: "apart" }));
    onLoad({ filter: /^/, namespace: "apart" }, ({ path }) => ({
      contents: groups[path].map((module) => `import "./${module}";`).join("\n"),
      resolveDir: join(initialOptions.absWorkingDir, "packages"),
    }));
  },
});

// The index of grpc-js also loads its server, and resolvers and balancers that our client does not use. Only the
// listener gets that index. If other code imports a name that is missing here, the build fails.
const grpcClientOnly = {
  name: "grpc-client-only",
  setup({ onResolve, onLoad, initialOptions }) {
    const part = (name) => `require("@grpc/grpc-js/build/src/${name}.js")`;
    onResolve({ filter: /^@grpc\/grpc-js$/ }, ({ importer }) =>
      basename(importer) === "listener.js" ? undefined : { path: "grpc-js", namespace: "grpc-client-only" },
    );
    onLoad({ filter: /^/, namespace: "grpc-client-only" }, () => ({
      // Its modules require each other in circles, which work only if the channel comes first.
      contents: `
        ${part("channel")};
        ${part("load-balancer-pick-first")}.setup();
        export const { CallCredentials } = ${part("call-credentials")};
        export const { ChannelCredentials } = ${part("channel-credentials")};
        export const { Client } = ${part("client")};
        export const { ConnectivityState: connectivityState } = ${part("connectivity-state")};
        export const { Status: status } = ${part("constants")};
        export const { makeClientConstructor: makeGenericClientConstructor } = ${part("make-client")};
        export const { Metadata } = ${part("metadata")};
        export const experimental = { registerResolver: ${part("resolver")}.registerResolver };`,
      resolveDir: join(initialOptions.absWorkingDir, "packages/rpc"),
    }));
  },
};

// yargs checks the arguments of each call to it, which the tests have done already. And it reads the working directory
// and all above it, to guess a version from a package.json.
const yargsWithoutChecks = {
  name: "yargs-without-checks",
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]yargs[\\/]build[\\/]lib[\\/]argsert\.js$/ }, () => ({
      contents: "export function argsert() {}",
    }));
    onLoad({ filter: /[\\/]escalade[\\/]sync[\\/]/ }, () => ({
      contents: 'export default () => { throw new Error("there is no package.json"); };',
    }));
  },
};

/** What the bundler needs besides the command's own entry points and plugins. */
export function quickStart(root) {
  const groups = groupsApart(root);
  return {
    entryPoints: [
      { in: "packages/platform/dist/adapters/load-on-use.js", out: "load-on-use" },
      ...groups.map((_, index) => ({ in: `apart:${index}`, out: `apart-${index}` })),
    ],
    plugins: [apart(groups), grpcClientOnly, yargsWithoutChecks],
  };
}

/** A second pass over the bundler's files, because esbuild splits only ES modules. */
export function asCommonJs(files, options) {
  const kept = files.filter(({ path }) => !basename(path).startsWith("apart-"));
  return Promise.all(kept.map(async (file) => ({ path: file.path, contents: await commonJsOf(file, options) })));
}

async function commonJsOf({ path, text }, options) {
  const isLoader = ["compile-cache.js", "load-on-use.js"].includes(basename(path));
  // esbuild imports each file that an imported one imports, only to keep their order.
  const source = text.replaceAll(/import\s*"\.\/chunk-\w+\.js";/g, "");
  const banner = [
    '"use strict";',
    // The bundler may break a line anywhere between these words.
    /import\s*\.\s*meta/.test(source) && 'const importMetaUrl = require("node:url").pathToFileURL(__filename).href;',
    !isLoader && 'require = require("./load-on-use.js").loadingOnUse(require);',
  ];
  const { code } = await transform(source, {
    ...options,
    format: "cjs",
    target: "node26",
    supported: { "dynamic-import": false },
    define: { "import.meta.url": "importMetaUrl" },
    banner: banner.filter(Boolean).join(" "),
  });
  // Otherwise each export would get a second getter, only so that the module has `__esModule`.
  return code.replace(/module\.exports=\s*__toCommonJS\d*\(/, "module.exports=(");
}
