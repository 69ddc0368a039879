export { errnoOf } from "../../mount/src/errno.js";
export { Machine } from "../../mount/test/integration/machine.js";
