import { describeError } from "../api.js";
import { toast } from "./toast.js";

/**
 * Reports the outcome of a request in a toast.
 *
 * @param words.what completes the error message "Could not …"
 * @returns whether it succeeded
 */
export async function attempt(request: Promise<unknown>, words: { what: string; done: string }): Promise<boolean> {
  try {
    await request;
    toast("good", words.done);
    return true;
  } catch (error) {
    toast("error", `Could not ${words.what}: ${describeError(error)}`);
    return false;
  }
}
