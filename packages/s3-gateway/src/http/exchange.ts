/** One HTTP request and its response, whichever API it is meant for. */
import type { IncomingMessage, ServerResponse } from "node:http";

export class Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  #awaitsContinue: boolean;

  constructor(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean) {
    this.request = request;
    this.response = response;
    this.#awaitsContinue = expectsContinue;
  }

  /** The client still waits for `100 Continue` before it sends the body. */
  get awaitsContinue(): boolean {
    return this.#awaitsContinue;
  }

  askForBody(): void {
    if (this.#awaitsContinue) this.response.writeContinue();
    this.#awaitsContinue = false;
  }

  /** Creates a signal that aborts when the client disconnects. */
  signal(): AbortSignal {
    const { response } = this;
    const controller = new AbortController();
    if (response.destroyed) controller.abort();
    response.once("close", () => {
      if (!response.writableFinished) controller.abort();
    });
    return controller.signal;
  }
}
