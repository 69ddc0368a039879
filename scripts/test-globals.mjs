// Stands in for `@jest/globals`. It is loaded anew for each test file.
import SharedRuntime from "./test-runtime.cjs";

export const { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, jest, test } = SharedRuntime.globals;
