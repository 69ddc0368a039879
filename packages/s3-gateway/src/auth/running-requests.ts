/** Ends requests whose caller has lost the right to make them. A transfer can take hours. */
import type { ServerResponse } from "node:http";
import type { GatewayContext } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import type { Credentials } from "./authenticate.js";
import { isAllowedByKey, type S3Request } from "./authorize.js";

/** Nothing announces the expiry of a key, so requests are checked at this interval. */
const checkEveryMs = 1000;

export interface RunningRequest {
  /** As it was last allowed. */
  access: S3Request;
  /** The revision of the bucket's settings at that time. */
  settingsRevision: number | undefined;
  readonly requestId: string;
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

  async #mayContinue(request: RunningRequest): Promise<boolean> {
    const { authorizer, buckets, clock } = this.#context;
    const credentials = this.#credentials;
    const { identity, address } = request.access;
    const { accessKey } = identity;
    const rules =
      accessKey === undefined ? credentials.anonymousRules : credentials.find(accessKey, clock.wallMs())?.rules;
    if (!rules) return false;
    const settingsRevision = buckets.find(address.bucket ?? "")?.settingsRevision;
    if (rules === identity.rules && settingsRevision === request.settingsRevision) return true;
    const access = { ...request.access, identity: { ...identity, rules } };
    try {
      if (!isAllowedByKey(access)) await authorizer.admit(access, request.requestId);
    } catch (thrown) {
      // If the settings cannot be fetched now, the next check tries again.
      return S3Error.from(thrown).status >= 500;
    }
    Object.assign(request, { access, settingsRevision });
    return true;
  }
}
