/** Claims the blocks for the archive and the image. Their tests need no installation, and so have files of their own. */
import { block } from "./blocks.js";

export const unpackArchive = block("docs/guides/OPERATIONS.md", "--strip-components");
export const [buildImage, runImage] = block("README.md", "docker run").split(2);
export const composeUp = block("docs/guides/OPERATIONS.md", "compose.yaml up");
export const composeExec = block("docs/guides/OPERATIONS.md", "compose.yaml exec");
export const composeCluster = block("docs/guides/OPERATIONS.md", "compose.cluster.yaml");
