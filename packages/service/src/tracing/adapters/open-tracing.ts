import { type Environment, collectorOf } from "../collector.js";
import { type Log, noTracer, type Tracer } from "@quorumfs/core";

export interface TracingOptions {
  readonly environment: Environment;
  /** The service name to use if the environment sets none: `quorumfs-datanode`. */
  readonly serviceName: string;
  /** The QuorumFS version. */
  readonly version: string;
  /** Gets a warning when a variable is ignored, or when tracing is configured but unavailable. */
  readonly log?: Log;
}

/** A process's connection to its trace collector. */
export interface Tracing {
  readonly tracer: Tracer;
  /** Flushes the remaining spans, for at most two seconds. Never throws. Idempotent. */
  readonly close: () => Promise<void>;
}

const noTracing: Tracing = { tracer: noTracer, close: () => Promise.resolve() };

/**
 * Loads OpenTelemetry and sends spans to the collector that the environment names; without one, it loads nothing. If
 * the collector is unreachable, only the spans are lost. The same goes if OpenTelemetry is not installed: it is
 * optional because it would be a third of the installation's size, and `OTEL_` variables are often set machine-wide.
 *
 * @throws QuorumError `invalid_argument` if the variables are invalid
 */
export async function openTracing(options: TracingOptions): Promise<Tracing> {
  const collector = collectorOf(options.environment, options.serviceName, options.log);
  if (!collector) return noTracing;
  try {
    const { otlpTracing } = await import("./otlp-tracing.js");
    return otlpTracing(collector, options.version);
  } catch (error) {
    if (!isNotInstalled(error)) throw error;
    options.log?.warn("tracing.not-installed", { install: `npm install ${packages.join(" ")}` });
    return noTracing;
  }
}

/** The optional peer dependencies in package.json. */
export const packages = [
  "@opentelemetry/api@1",
  "@opentelemetry/exporter-trace-otlp-http@0.303",
  "@opentelemetry/resources@3",
  "@opentelemetry/sdk-trace@3",
];

function isNotInstalled(error: unknown): boolean {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  return code === "ERR_MODULE_NOT_FOUND" || code === "MODULE_NOT_FOUND";
}
