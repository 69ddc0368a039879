import {
  type CallContext,
  type CancelSignal,
  CancelSource,
  type Principal,
  type ProvedCaller,
  QuorumError,
} from "@quorumfs/core";

/**
 * The context of a call that the guard has authenticated. It gives the handler the `principal`, and aborts its
 * signal if the caller loses permission while the call is running.
 */
export class AdmittedCall implements CallContext {
  readonly #context: CallContext;
  /** Returns the caller with its current rules. Throws once its credentials are no longer valid. */
  readonly #currentPrincipal: () => Principal;
  /** Throws when the caller may not make this call any more. */
  readonly #authorize: (principal: Principal) => void;
  readonly #onCutOff: (error: QuorumError) => void;
  #principal: Principal;
  #cancelSource: CancelSource | undefined;
  #refusal: QuorumError | undefined;

  constructor(
    context: CallContext,
    options: {
      readonly currentPrincipal: () => Principal;
      readonly authorize: (principal: Principal) => void;
      readonly onCutOff: (error: QuorumError) => void;
    },
  ) {
    this.#context = context;
    this.#currentPrincipal = options.currentPrincipal;
    this.#authorize = options.authorize;
    this.#onCutOff = options.onCutOff;
    this.#principal = options.currentPrincipal();
  }

  /** The caller with its current rules, which may change while a stream is open. */
  get principal(): Principal {
    return this.#principal;
  }

  get peer(): string {
    return this.#context.peer;
  }

  /** What the caller claims about itself. Unlike `principal`, it is not verified. */
  get identity(): ReadonlyMap<string, string> {
    return this.#context.identity;
  }

  /** What TLS has verified about the caller; undefined for a plaintext connection. */
  get proved(): ProvedCaller | undefined {
    return this.#context.proved;
  }

  get signal(): CancelSignal {
    if (this.#cancelSource) return this.#cancelSource;
    const source = (this.#cancelSource = new CancelSource());
    const { signal } = this.#context;
    const forwardAbort = (): void => source.abort(signal.reason);
    if (this.#refusal) source.abort(this.#refusal);
    else if (signal.aborted) forwardAbort();
    else signal.addEventListener("abort", forwardAbort, { once: true });
    return source;
  }

  /** Cuts the call off if its caller is no longer allowed to make it. @returns whether the call may continue */
  recheck(): boolean {
    if (this.#refusal) return false;
    try {
      this.#principal = this.#currentPrincipal();
      this.#authorize(this.#principal);
    } catch (thrown) {
      this.#refusal = QuorumError.from(thrown);
      this.#cancelSource?.abort(this.#refusal);
      this.#onCutOff(this.#refusal);
    }
    return !this.#refusal;
  }

  /** @throws QuorumError `permission_denied` if the call has been cut off */
  throwIfCutOff(): void {
    if (this.#refusal) throw this.#refusal;
  }
}
