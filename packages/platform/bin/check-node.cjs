// Ends the process if its Node.js is older than `engines` in package.json allows. Every command loads this first.
// Node.js 12 must be able to parse this file and the commands' scripts, so these have no top-level `await`.
const [major, minor] = process.versions.node.split(".").map(Number);

if (major < 26 || (major === 26 && minor < 10)) {
  console.error(
    `QuorumFS needs Node.js 26.10 or later, but this is ${process.version}; ` +
      "upgrade it, or use QuorumFS's archive or container image, which bring their own",
  );
  process.exit(1);
}
