/** `quorumfs mc`, which is the image's `mc`. */
import { runMc } from "@quorumfs/connectors/mc";

process.exit(await runMc(process.argv.slice(3), process.env));
