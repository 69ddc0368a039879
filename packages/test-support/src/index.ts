export { waitUntil, waitUpTo } from "./wait-until.js";
