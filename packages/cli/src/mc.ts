/** `quorumfs mc`, which is the image's `mc`. */
import { runMc } from "@quorumfs/connectors/mc";
import { tidyEnvironment } from "@quorumfs/platform";
import { tuneHeapSoon } from "./adapters/heap.js";

tidyEnvironment(process.env);
tuneHeapSoon();
void runMc(process.argv.slice(3), process.env).then((code) => process.exit(code));
