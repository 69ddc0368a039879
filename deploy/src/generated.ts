import { readFileSync } from "node:fs";
import { alertsChapter, rulesYaml } from "./alert-rules.js";
import { alerts } from "./alerts.js";
import { catalogDashboard } from "./catalog-dashboard.js";
import { dashboards } from "./dashboards/dashboards.js";
import { eventsTable } from "./event-reference.js";
import { grafanaJson } from "./grafana.js";
import { withPart } from "./markdown.js";
import { metricsPage } from "./metrics-reference.js";
import { registries } from "./registries.js";
import { clone, settingsSections, settingsTable } from "./settings-reference.js";

export interface GeneratedFile {
  /** Relative to the root of the repository. */
  readonly path: string;
  readonly content: string;
}

/** Every generated file, with the content that it should have. */
export function generated(): readonly GeneratedFile[] {
  return [
    { path: "docs/reference/METRICS.md", content: metricsPage(registries()) },
    withParts(
      "docs/reference/SETTINGS.md",
      settingsSections().map(([name, settings]) => [`settings of ${name}`, settingsTable(settings)]),
    ),
    withParts("docs/reference/ALERTS.md", [["alerts", alertsChapter(alerts)]]),
    withParts("docs/reference/EVENTS.md", [["events", eventsTable()]]),
    { path: "deploy/prometheus/alerts.yml", content: rulesYaml(alerts) },
    // A chart can read only its own files.
    { path: "deploy/helm/quorumfs/files/alerts.yml", content: rulesYaml(alerts) },
    { path: "deploy/grafana/catalog.json", content: JSON.stringify(catalogDashboard()) },
    ...dashboards.map((dashboard) => ({
      path: `deploy/grafana/dashboards/${dashboard.id}.json`,
      content: JSON.stringify(grafanaJson(dashboard)),
    })),
  ];
}

/** A hand-written page, with its generated sections brought up to date. */
function withParts(path: string, parts: readonly (readonly [name: string, content: string])[]): GeneratedFile {
  const page = readFileSync(clone + path, "utf8");
  return { path, content: parts.reduce((text, [name, content]) => withPart(text, name, content), page) };
}
