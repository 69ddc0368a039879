/** The Node.js version that runs this command, such as `v26.10.0`. */
export function nodeJsVersion(): string {
  return process.version;
}
