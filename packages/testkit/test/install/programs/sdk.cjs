// Stores and reads a file in the given cluster, and checks that require() and import load the same copy of each class.
const { connect, QuorumError } = require("quorumfs");

async function main() {
  const fs = await connect({ endpoints: [process.argv[2]] });
  await fs.put("files/from-a-program", "hello");
  const { content } = await fs.get("files/from-a-program");
  const error = await fs.get("files/missing").catch((thrown) => thrown);
  await fs.close();
  const imported = await import("quorumfs");
  console.log(Buffer.from(content).toString(), error instanceof imported.QuorumError, error.code);
  if (imported.QuorumError !== QuorumError) throw new Error("there are two copies of QuorumError");
}

void main();
