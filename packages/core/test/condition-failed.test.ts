import { describe, expect, it } from "@jest/globals";
import { conditionFailed } from "../src/index.js";

const etag = new Uint8Array(32);

describe("the message for a failed condition", () => {
  it.each([
    [{ kind: "absent" }, 1, "a/b already exists (version 1)"],
    [{ kind: "version", counter: 9 }, 4, "a/b is at version 4, not 9"],
    [{ kind: "version", counter: 9 }, 0, "a/b does not exist"],
    [{ kind: "etag", etag }, 4, "a/b has a different etag (version 4)"],
    [{ kind: "absent" }, undefined, "a/b already existed at the first attempt"],
  ] as const)("says why %j failed at current version %s", (condition, currentVersion, message) => {
    const error = conditionFailed({ file: "a/b", condition, currentVersion });
    expect({ ...error, message: error.message }).toMatchObject({
      code: "precondition_failed",
      message,
      details: currentVersion === undefined ? {} : { currentVersion },
    });
  });
});
