/**
 * Exports OpenTelemetry spans as OTLP over HTTP. Sets no globals, so it does not disturb a program that uses
 * OpenTelemetry itself.
 */
import { createSecureContext } from "node:tls";
import {
  type Context,
  ROOT_CONTEXT,
  type Span as OtelSpan,
  SpanKind,
  SpanStatusCode,
  trace,
  type Tracer as OtelTracer,
} from "@opentelemetry/api";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-http";
import { resourceFromAttributes } from "@opentelemetry/resources";
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  type Sampler,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { HttpClient, localError, readSmallFileSync, systemClock } from "@quorumfs/platform";
import type { Collector } from "../collector.js";
import { parseTraceparent, traceparentOf } from "../traceparent.js";
import {
  invalidArgument,
  noop,
  type RootSpanOptions,
  type Span,
  type SpanAttributes,
  type SpanOptions,
  within,
} from "@quorumfs/core";
import type { Tracing } from "./open-tracing.js";

// The export queue holds about 3 MiB of spans; any more are dropped.
const queuedMax = 4096;
const batchMax = 512;
const sendEveryMs = 1000;
// Generous, since a nearby collector answers within milliseconds.
const exportTimeoutMs = 5000;
// A process that was told to stop must not hang on account of a collector that does not answer.
const closeTimeoutMs = 2000;
const kinds = { internal: SpanKind.INTERNAL, client: SpanKind.CLIENT, server: SpanKind.SERVER };

export function otlpTracing(collector: Collector, version: string): Tracing {
  const { url, proxy, headers, serviceName, resource } = collector;
  const client = new HttpClient({ tls: tlsOf(collector), tunnelTimeoutMs: exportTimeoutMs });
  const exporter = new OTLPTraceExporter({
    url,
    headers: { ...headers },
    timeoutMillis: exportTimeoutMs,
    httpAgentOptions: () => client.agentFor(new URL(url), proxy),
  });
  const processor = new BatchSpanProcessor({
    exporter,
    maxQueueSize: queuedMax,
    maxExportBatchSize: batchMax,
    scheduledDelayMillis: sendEveryMs,
    exportTimeoutMillis: exportTimeoutMs,
  });
  const provider = new TracerProvider({
    sampler: samplerOf(collector),
    resource: resourceFromAttributes({ ...resource, "service.name": serviceName, "service.version": version }),
    spanProcessors: [processor],
  });
  const tracer = provider.getTracer("quorumfs", version);
  const close = async () => {
    await within(systemClock(), closeTimeoutMs, provider.shutdown().catch(noop), undefined);
    client.close();
  };
  let closing: Promise<void> | undefined;
  return {
    tracer: { enabled: true, start: (name, options) => beginRoot(tracer, name, options) },
    close: () => (closing ??= close()),
  };
}

function tlsOf({ tlsFiles }: Collector): Record<keyof Collector["tlsFiles"], Buffer | undefined> {
  const read = (name: string, path: string | undefined): Buffer | undefined => {
    try {
      return path === undefined ? undefined : readSmallFileSync(path);
    } catch (error) {
      throw localError(`cannot read OTEL_EXPORTER_OTLP_${name} ${path}`, error);
    }
  };
  const own = { cert: read("CLIENT_CERTIFICATE", tlsFiles.cert), key: read("CLIENT_KEY", tlsFiles.key) };
  try {
    // Each export would otherwise fail, and spans are dropped without a word.
    createSecureContext(own);
  } catch {
    throw invalidArgument(
      "OTEL_EXPORTER_OTLP_CLIENT_KEY must be the key of OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE, both as PEM",
    );
  }
  return { ...own, ca: read("CERTIFICATE", tlsFiles.ca) };
}

function samplerOf({ ratio, ignoresParent }: Collector): Sampler {
  const root = new TraceIdRatioBasedSampler(ratio);
  return ignoresParent ? root : new ParentBasedSampler({ root });
}

function beginRoot(tracer: OtelTracer, name: string, options: RootSpanOptions = {}): Span {
  const parent = parseTraceparent(options.parent ?? "");
  const context = parent ? trace.setSpanContext(ROOT_CONTEXT, { ...parent, isRemote: true }) : ROOT_CONTEXT;
  return begin(tracer, context, { name, ...options });
}

function begin(tracer: OtelTracer, context: Context, options: SpanOptions & { readonly name: string }): Span {
  const { name, role = "internal", attributes } = options;
  const span = tracer.startSpan(name, { kind: kinds[role], ...(attributes && { attributes }) }, context);
  return new OtlpSpan(tracer, span, trace.setSpan(context, span));
}

class OtlpSpan implements Span {
  readonly traceparent: string;
  readonly #tracer: OtelTracer;
  readonly #span: OtelSpan;
  readonly #context: Context;

  constructor(tracer: OtelTracer, span: OtelSpan, context: Context) {
    this.#tracer = tracer;
    this.#span = span;
    this.#context = context;
    this.traceparent = traceparentOf(span.spanContext());
  }

  child(name: string, options: SpanOptions = {}): Span {
    // A span that is not sampled, or has ended, stands in for its children, so that they cost nothing.
    return this.#span.isRecording() ? begin(this.#tracer, this.#context, { name, ...options }) : this;
  }

  event(name: string, attributes?: SpanAttributes): void {
    this.#span.addEvent(name, attributes);
  }

  set(attributes: SpanAttributes): void {
    this.#span.setAttributes(attributes);
  }

  end(error?: { readonly code: string; readonly message: string }): void {
    if (error) {
      this.#span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
      this.#span.setAttribute("error.type", error.code);
    }
    this.#span.end();
  }
}
