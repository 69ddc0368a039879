/**
 * Distributed tracing. The rest of the code sees only this interface. OpenTelemetry implements it, and is loaded only
 * if a collector is configured.
 */

export type SpanAttributes = Readonly<Record<string, string | number | boolean>>;

/** `client`: a call to another process; `server`: a call from one. */
export type SpanRole = "internal" | "client" | "server";

export interface SpanOptions {
  /** Default `internal`. */
  readonly role?: SpanRole;
  readonly attributes?: SpanAttributes;
}

export interface RootSpanOptions extends SpanOptions {
  /** W3C Trace Context of the caller; if it is empty or invalid, a new trace begins. */
  readonly parent?: string;
}

/** A timed piece of work. An unsampled span records nothing, but still propagates that decision to its callees. */
export interface Span {
  /** W3C Trace Context, to pass to calls made on behalf of this span. */
  readonly traceparent: string;
  child(name: string, options?: SpanOptions): Span;
  /** Records a point-in-time event. */
  event(name: string, attributes?: SpanAttributes): void;
  set(attributes: SpanAttributes): void;
  /** Call once. @param error why it failed */
  end(error?: { readonly code: string; readonly message: string }): void;
}

export interface Tracer {
  /** False if all spans are discarded. Check it first on hot paths. */
  readonly enabled: boolean;
  start(name: string, options?: RootSpanOptions): Span;
}

const noSpan: Span = {
  traceparent: "",
  child: () => noSpan,
  event: () => undefined,
  set: () => undefined,
  end: () => undefined,
};

/** Records nothing. */
export const noTracer: Tracer = { enabled: false, start: () => noSpan };
