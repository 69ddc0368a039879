import {
  type CallContext,
  type CancelSignal,
  CancelSource,
  type Principal,
  type ProvedCaller,
  QuorumError,
} from "@quorumfs/core";

/** An admitted call. Its handler can see the caller, and is notified if the permission is withdrawn. */
export class AdmittedCall implements CallContext {
  readonly #context: CallContext;
  /** Returns the caller's current identity. Throws once its credentials are no longer valid. */
  readonly #currentPrincipal: () => Principal;
  /** Throws when the caller may not make this call any more. */
  readonly #allow: (principal: Principal) => void;
  readonly #onCut: (error: QuorumError) => void;
  #principal: Principal;
  #cancelSource: CancelSource | undefined;
  #refusal: QuorumError | undefined;

  constructor(
    context: CallContext,
    options: {
      readonly currentPrincipal: () => Principal;
      readonly allow: (principal: Principal) => void;
      readonly onCut: (error: QuorumError) => void;
    },
  ) {
    this.#context = context;
    this.#currentPrincipal = options.currentPrincipal;
    this.#allow = options.allow;
    this.#onCut = options.onCut;
    this.#principal = options.currentPrincipal();
  }

  /** The caller with its current rules, which may change while a stream is open. */
  get principal(): Principal {
    return this.#principal;
  }

  get peer(): string {
    return this.#context.peer;
  }

  get identity(): ReadonlyMap<string, string> {
    return this.#context.identity;
  }

  get proved(): ProvedCaller | undefined {
    return this.#context.proved;
  }

  get signal(): CancelSignal {
    if (this.#cancelSource) return this.#cancelSource;
    const source = (this.#cancelSource = new CancelSource());
    const { signal } = this.#context;
    const end = (): void => source.abort(signal.reason);
    if (this.#refusal) source.abort(this.#refusal);
    else if (signal.aborted) end();
    else signal.addEventListener("abort", end, { once: true });
    return source;
  }

  /** Cuts the call off if its caller is no longer allowed to make it. @returns whether the call may continue */
  recheck(): boolean {
    if (this.#refusal) return false;
    try {
      this.#principal = this.#currentPrincipal();
      this.#allow(this.#principal);
    } catch (thrown) {
      this.#refusal = QuorumError.from(thrown);
      this.#cancelSource?.abort(this.#refusal);
      this.#onCut(this.#refusal);
    }
    return !this.#refusal;
  }

  /** @throws QuorumError `permission_denied` if the call has been cut off */
  throwIfCut(): void {
    if (this.#refusal) throw this.#refusal;
  }
}
