/** `quorumfs mc`, which is the image's `mc`. */
import { runMc } from "@quorumfs/connectors/mc";

void runMc(process.argv.slice(3), process.env).then((code) => process.exit(code));
