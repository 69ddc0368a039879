/** The Node.js version that runs this command, such as `v22.11.0`. */
export function nodeJsVersion(): string {
  return process.version;
}
