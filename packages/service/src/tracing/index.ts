export { openTracing, type Tracing } from "./adapters/open-tracing.js";
