/** Reads an ISO 8601 date or time, which is in UTC unless it names a zone. @returns NaN for anything else */
export function parseIsoTime(text: string): number {
  const [, day, time = "T00:00", zone = "Z"] =
    /^(\d{4}-\d\d-\d\d)(?:(T\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? [];
  return day === undefined ? Number.NaN : Date.parse(day + time + zone);
}
