/**
 * Says what is wrong with a typed path. The cluster takes `/a`, `a//b` and `a ` literally, which people rarely mean.
 * They are refused and not corrected, since a rule for `/` would then become one for the whole bucket.
 *
 * @param stored the path that the form opened with, whose parts may stay as they are
 * @returns empty if nothing is wrong
 */
export function pathProblem(typed: string, stored = ""): string {
  const [names, storedNames] = [typed.split("/"), stored === "" ? [] : stored.split("/")];
  for (const [index, name] of names.entries()) {
    const isFolder = index < names.length - 1;
    if (name === storedNames[index] && (name !== "" || index < storedNames.length - 1)) continue;
    if (name !== name.trim()) return "Remove the space at the start or the end of a name.";
    if (name === "" && isFolder)
      return index === 0 ? "Leave out the slash at the start." : "Put only one slash between two names.";
  }
  return "";
}
