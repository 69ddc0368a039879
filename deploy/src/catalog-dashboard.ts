/**
 * The dashboard of the PostgreSQL catalog. It is not provisioned with the others, since it needs its own data source.
 */

interface SqlPanel {
  readonly title: string;
  readonly type: "stat" | "timeseries" | "table";
  /** In tables, columns whose names end in "bytes" are formatted as sizes. */
  readonly unit?: "bytes" | "s" | "short";
  readonly sql: string;
}

const plugin = "grafana-postgresql-datasource";
const datasource = { type: plugin, uid: "${catalog}" };
const columns = 24;

const history = (column: string): string =>
  `SELECT hour AS time, bucket AS metric, ${column} FROM usage_hour WHERE $__timeFilter(hour) ORDER BY 1`;

const rows: readonly (readonly SqlPanel[])[] = [
  [
    { title: "Files", type: "stat", unit: "short", sql: "SELECT sum(files) FROM bucket" },
    { title: "Stored", type: "stat", unit: "bytes", sql: "SELECT sum(bytes) FROM bucket" },
    { title: "With redundancy", type: "stat", unit: "bytes", sql: "SELECT sum(bytes * cost) FROM bucket" },
    {
      title: "Catalog lag",
      type: "stat",
      unit: "s",
      sql: "SELECT extract(epoch FROM now() - min(caught_up_at)) FROM progress",
    },
  ],
  [
    { title: "Bytes by bucket", type: "timeseries", unit: "bytes", sql: history("bytes") },
    { title: "Files by bucket", type: "timeseries", unit: "short", sql: history("files") },
  ],
  [
    {
      title: "Buckets",
      type: "table",
      sql: "SELECT name, files, bytes, caught_up_at, error FROM bucket JOIN progress ON id = bucket_id ORDER BY bytes DESC",
    },
    { title: "DataNodes", type: "table", sql: "SELECT id, zone, state, used_bytes, free_bytes FROM node ORDER BY id" },
  ],
  [
    {
      title: "Largest files",
      type: "table",
      sql: "SELECT name AS bucket, path, size AS bytes FROM file JOIN bucket ON id = bucket_id ORDER BY size DESC LIMIT 20",
    },
    {
      title: "Data by month of last change",
      type: "table",
      sql: "SELECT to_char(modified_at, 'YYYY-MM') AS month, count(*) AS files, sum(size) AS bytes FROM file GROUP BY 1 ORDER BY 1 DESC",
    },
  ],
];

export function catalogDashboard(): object {
  const panels: object[] = [];
  let y = 0;
  for (const row of rows) {
    const [w, h] = [columns / row.length, row[0]?.type === "stat" ? 4 : 8];
    for (const [index, panel] of row.entries()) {
      panels.push({ id: panels.length + 1, gridPos: { x: index * w, y, w, h }, ...panelJson(panel) });
    }
    y += h;
  }
  return {
    uid: "quorumfs-catalog",
    title: "QuorumFS: catalog",
    tags: ["quorumfs"],
    schemaVersion: 39,
    time: { from: "now-30d", to: "now" },
    templating: { list: [{ name: "catalog", label: "Catalog", type: "datasource", query: plugin }] },
    panels,
  };
}

function panelJson({ title, type, unit, sql }: SqlPanel): object {
  const byteColumns = { matcher: { id: "byRegexp", options: ".*bytes" }, properties: [{ id: "unit", value: "bytes" }] };
  const format = type === "timeseries" ? "time_series" : "table";
  return {
    title,
    type,
    datasource,
    fieldConfig: { defaults: { unit }, overrides: type === "table" ? [byteColumns] : [] },
    options: type === "stat" ? { colorMode: "none", graphMode: "none" } : {},
    targets: [{ refId: "A", datasource, editorMode: "code", rawQuery: true, rawSql: sql, format }],
  };
}
