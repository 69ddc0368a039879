/** Ends requests whose caller has lost the right to make them. A transfer can take hours. */
import type { ServerResponse } from "node:http";
import type { GatewayContext } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import type { RequestAccess } from "./authorize.js";
import { type Credentials, currentIdentity } from "./identity.js";

/** Nothing announces the expiry of a key or of a condition, so requests are checked at this interval. */
const checkEveryMs = 1000;

export interface RunningRequest {
  readonly access: RequestAccess;
  readonly onRefused: () => void;
}

export class RunningRequests {
  readonly #context: GatewayContext;
  readonly #credentials: Credentials;
  readonly #requests = new Map<ServerResponse, RunningRequest>();
  #isCheckScheduled = false;

  constructor({ context, credentials }: { readonly context: GatewayContext; readonly credentials: Credentials }) {
    this.#context = context;
    this.#credentials = credentials;
  }

  add(response: ServerResponse, request: RunningRequest): void {
    this.#requests.set(response, request);
    this.#scheduleCheck();
  }

  delete(response: ServerResponse): void {
    this.#requests.delete(response);
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled || this.#requests.size === 0) return;
    this.#isCheckScheduled = true;
    this.#context.clock.after(checkEveryMs, () => {
      this.#isCheckScheduled = false;
      for (const [response, request] of this.#requests) void this.#check(response, request);
      this.#scheduleCheck();
    });
  }

  async #check(response: ServerResponse, request: RunningRequest): Promise<void> {
    if ((await this.#mayContinue(request)) || !this.#requests.delete(response)) return;
    request.onRefused();
    response.destroy();
  }

  async #mayContinue({ access }: RunningRequest): Promise<boolean> {
    try {
      const identity = currentIdentity(access.identity, this.#credentials, this.#context.clock.wallMs());
      return identity !== undefined && (await access.isStillAllowed(identity));
    } catch (thrown) {
      // If the settings cannot be fetched now, the next check tries again.
      return S3Error.from(thrown).status >= 500;
    }
  }
}
