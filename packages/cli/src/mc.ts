/** `quorumfs mc`, which is the image's `mc`. */
import { runMc } from "@quorumfs/connectors/mc";
import { tuneHeap } from "./adapters/heap.js";

tuneHeap("large transfers");
void runMc(process.argv.slice(3), process.env).then((code) => process.exit(code));
