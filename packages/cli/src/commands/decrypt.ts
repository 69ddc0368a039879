import { readSecretFile } from "../adapters/read-text.js";
import { command } from "../command.js";

/** Far more than the access keys of a large cluster take. */
const fileBytesMax = 256 * 2 ** 20;

export const encryptWithOption = {
  type: "string",
  describe: "File or command with the key, if a server has encrypted the file; default: QUORUMFS_ENCRYPT_WITH",
  requiresArg: true,
} as const;

export const decrypt = command({
  names: ["decrypt"],
  operands: "<file>",
  shape: "FILE",
  completes: ["local"],
  describe: "Print a file with secrets that a server with --encrypt-with has stored, without a cluster",
  details:
    "It takes the cluster secret, the authority's private key, a login or a gateway's access keys. " +
    "A file that is not encrypted is printed as it is.",
  options: { "encrypt-with": encryptWithOption },
  examples: [["$0 decrypt /data/secret --encrypt-with node-1.key > secret", "The secret, for further machines"]],
  async run({ operands: [file = ""], values }, context) {
    const text = await readSecretFile(file, context, { keySource: values["encrypt-with"], bytesMax: fileBytesMax });
    await context.printer.document({ secret: text }, text.trimEnd());
  },
});
