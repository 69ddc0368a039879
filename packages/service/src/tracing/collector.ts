/** Reads the collector's settings from OpenTelemetry's environment variables. */
import { invalidArgument, type Log, silentLog, unlessThrown } from "@quorumfs/core";
import { proxyFor } from "@quorumfs/platform";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Collector {
  /** The OTLP/HTTP endpoint, including the path. */
  readonly url: string;
  readonly proxy: URL | undefined;
  readonly headers: Readonly<Record<string, string>>;
  /** The paths of PEM files: the collector's authority, and our own certificate with its key. */
  readonly tlsFiles: Readonly<Record<"ca" | "cert" | "key", string | undefined>>;
  readonly serviceName: string;
  readonly resource: Readonly<Record<string, string>>;
  /** The sampling ratio, 0 to 1, for traces that start in this process. Other traces keep their caller's decision. */
  readonly ratio: number;
  /** Whether to ignore the caller's sampling decision. */
  readonly ignoresParent: boolean;
}

/**
 * Honours `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` and `OTEL_EXPORTER_OTLP_ENDPOINT`, the same with `_HEADERS`,
 * `_CERTIFICATE`, `_CLIENT_CERTIFICATE` and `_CLIENT_KEY`, `OTEL_SERVICE_NAME`, `OTEL_RESOURCE_ATTRIBUTES`,
 * `OTEL_TRACES_SAMPLER` with `OTEL_TRACES_SAMPLER_ARG`, `OTEL_TRACES_EXPORTER=none` and `OTEL_SDK_DISABLED`. As the
 * specification requires, an unknown sampler or malformed attributes are ignored with a warning.
 *
 * @returns undefined if tracing is off
 * @throws QuorumError `invalid_argument`
 */
export function collectorOf(
  environment: Environment,
  serviceName: string,
  log: Log = silentLog,
): Collector | undefined {
  const url = urlOf(environment);
  if (
    url === undefined ||
    isSetTo("true", environment.OTEL_SDK_DISABLED) ||
    isSetTo("none", environment.OTEL_TRACES_EXPORTER)
  ) {
    return undefined;
  }
  const resource = resourceOf(environment, log);
  return {
    url,
    proxy: proxyFor(new URL(url), environment),
    headers: {
      ...pairsOf(environment.OTEL_EXPORTER_OTLP_HEADERS, "OTEL_EXPORTER_OTLP_HEADERS"),
      ...pairsOf(environment.OTEL_EXPORTER_OTLP_TRACES_HEADERS, "OTEL_EXPORTER_OTLP_TRACES_HEADERS"),
    },
    tlsFiles: tlsFilesOf(environment),
    serviceName: nonEmpty(environment.OTEL_SERVICE_NAME) ?? resource["service.name"] ?? serviceName,
    resource,
    ...samplerOf(environment, log),
  };
}

function urlOf(environment: Environment): string | undefined {
  const tracesEndpoint = nonEmpty(environment.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT);
  const sharedEndpoint = nonEmpty(environment.OTEL_EXPORTER_OTLP_ENDPOINT);
  const text =
    tracesEndpoint ?? (sharedEndpoint === undefined ? undefined : `${sharedEndpoint.replace(/\/$/, "")}/v1/traces`);
  if (text === undefined) return undefined;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === "http:" || url?.protocol === "https:") return text;
  throw invalidArgument(`the OTLP endpoint ${JSON.stringify(text)} is not an http:// or https:// address`);
}

function tlsFilesOf(environment: Environment): Collector["tlsFiles"] {
  const [ca, cert, key] = ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"].map(
    (name) =>
      nonEmpty(environment[`OTEL_EXPORTER_OTLP_TRACES_${name}`]) ?? nonEmpty(environment[`OTEL_EXPORTER_OTLP_${name}`]),
  );
  if ((cert === undefined) === (key === undefined)) return { ca, cert, key };
  throw invalidArgument("set both OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and OTEL_EXPORTER_OTLP_CLIENT_KEY, or neither");
}

function resourceOf(environment: Environment, log: Log): Readonly<Record<string, string>> {
  const name = "OTEL_RESOURCE_ATTRIBUTES";
  try {
    return pairsOf(environment[name], name);
  } catch {
    warnIgnored(log, { name, value: environment[name], expected: "NAME=VALUE,..." });
    return {};
  }
}

const samplers = /^(parentbased_)?(always_on|always_off|traceidratio)$/;

function samplerOf(environment: Environment, log: Log): Pick<Collector, "ratio" | "ignoresParent"> {
  const value = nonEmpty(environment.OTEL_TRACES_SAMPLER);
  const [, parentBased, kind] = samplers.exec((value ?? "parentbased_always_on").toLowerCase()) ?? [];
  if (kind === undefined) {
    const expected = "always_on, always_off or traceidratio, optionally prefixed with parentbased_";
    warnIgnored(log, { name: "OTEL_TRACES_SAMPLER", value, expected });
    return { ratio: 1, ignoresParent: false };
  }
  const ratio = kind === "traceidratio" ? ratioOf(environment, log) : kind === "always_on" ? 1 : 0;
  return { ratio, ignoresParent: parentBased === undefined };
}

function ratioOf(environment: Environment, log: Log): number {
  const value = nonEmpty(environment.OTEL_TRACES_SAMPLER_ARG) ?? "1";
  const ratio = Number(value);
  if (ratio >= 0 && ratio <= 1) return ratio;
  warnIgnored(log, { name: "OTEL_TRACES_SAMPLER_ARG", value, expected: "a number from 0 to 1" });
  return 1;
}

interface IgnoredSetting {
  readonly name: string;
  readonly value: string | undefined;
  readonly expected: string;
}

function warnIgnored(log: Log, { name, value, expected }: IgnoredSetting): void {
  log.warn("tracing.setting-ignored", { name, value, expected });
}

function isSetTo(expected: string, text: string | undefined): boolean {
  return nonEmpty(text)?.toLowerCase() === expected;
}

/** `a=1,b=2`, with percent encoding. */
function pairsOf(text: string | undefined, name: string): Readonly<Record<string, string>> {
  const pairs = (nonEmpty(text) ?? "").split(",").filter((pair) => pair.trim() !== "");
  return Object.fromEntries(
    pairs.map((pair) => {
      const equals = pair.indexOf("=");
      if (equals < 1) throw invalidArgument(`${name} is not a list of NAME=VALUE`);
      return [pair.slice(0, equals).trim(), percentDecode(pair.slice(equals + 1).trim())];
    }),
  );
}

function percentDecode(text: string): string {
  return unlessThrown(() => decodeURIComponent(text)) ?? text;
}

/** An empty variable counts as unset. */
function nonEmpty(text: string | undefined): string | undefined {
  return text === undefined || text.trim() === "" ? undefined : text.trim();
}
