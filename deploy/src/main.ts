/**
 * `npm run docs`: generates the reference pages in docs/, the dashboards and the alert rules from the code.
 * With `--check` it writes nothing, and fails if a file is out of date.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { format } from "oxfmt";
import { generated } from "./generated.js";
import { clone } from "./settings-reference.js";

const check = process.argv.includes("--check");
const stale: string[] = [];
for (const { path, content } of generated()) {
  const absolute = clone + path;
  const text = await formatted(absolute, content);
  if (read(absolute) === text) continue;
  stale.push(path);
  if (!check) writeFileSync(absolute, text);
}

for (const path of stale) console.log(check ? `${path} is out of date` : `written: ${path}`);
if (check && stale.length > 0) {
  console.error("run `npm run docs`, check what changed, and commit it");
  process.exitCode = 1;
}

function read(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}

/** Formats a file like the rest of the repository (.oxfmtrc.json), so that it passes the lint step. */
async function formatted(path: string, content: string): Promise<string> {
  const proseWrap = path.endsWith(".md") ? "always" : "preserve";
  const { code } = await format(path, content, { printWidth: 120, proseWrap });
  return code;
}
