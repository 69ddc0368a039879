import { describeError } from "../api.js";
import { toast } from "./toast.js";

/**
 * Reports the outcome of a request in a toast.
 *
 * @param messages.what completes the error message "Could not …"
 * @returns whether it succeeded
 */
export async function reportOutcome(
  request: Promise<unknown>,
  messages: { what: string; done: string },
): Promise<boolean> {
  try {
    await request;
    toast("good", messages.done);
    return true;
  } catch (error) {
    toast("error", `Could not ${messages.what}: ${describeError(error)}`);
    return false;
  }
}
