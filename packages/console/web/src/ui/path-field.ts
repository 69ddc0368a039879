import { type TextFieldOptions, textField } from "./fields.js";
import { pathProblem } from "./path-problem.js";

/** Every field for a path within a bucket. @param options.stored the path that the form opened with */
export function pathField(options: TextFieldOptions & { readonly stored?: string | undefined }): HTMLElement {
  const { value, stored, problem = () => "" } = options;
  return textField({ ...options, problem: () => pathProblem(value(), stored) || problem() });
}

/** The path of a rule: `team` is that file and that folder, and `team*` is a prefix. The server does the reading. */
export const pathLabel = "Folder or file";
export const pathHint = "With a * at its end, all paths that begin so.";

/** A folder gets a `*`, which means the same and shows that it is all its files. */
export function pathText(path: string, suffix = ""): string {
  const files = path.replace(/(^|\/)$/, "$1*");
  return suffix === "" || files.endsWith("*") ? files + suffix : `${files}, *${suffix}`;
}
