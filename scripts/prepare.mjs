// npm runs this after `npm install` in a clone, before `npm pack`, and when somebody installs from a git URL. It also runs it
// for every `npx quorumfs` in a clone, which must not wait for a build.
import { createRequire } from "node:module";
import { buildIfStale, setUp } from "./setup.mjs";

const isInstalled = () => {
  try {
    createRequire(import.meta.url).resolve("esbuild");
    return true;
  } catch {
    return false;
  }
};

await (isInstalled() ? buildIfStale({ quiet: true }) : setUp());
