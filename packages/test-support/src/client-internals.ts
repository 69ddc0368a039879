export { formatCursor, parseCursor } from "../../client/src/feed/cursor.js";
export { toActivitySample } from "../../client/src/model/activity.js";
export { WritePin } from "../../client/src/routing/write-pin.js";
