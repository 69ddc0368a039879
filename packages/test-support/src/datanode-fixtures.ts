export * as fixture from "../../datanode/test/store/chunks/fixture.js";
export { bytesOf, contentOf, keyOf, never, owner, range, TestStore } from "../../datanode/test/store/chunks/fixture.js";
