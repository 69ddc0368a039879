/** Prints what an import finds: one line for each event, as text or as JSON. */
import type { ImportEvent } from "@quorumfs/connectors/import";
import { countText, formatBytes } from "@quorumfs/core";
import type { Printer } from "../output/printer.js";
import { printable } from "../output/wording.js";

// Each pass finds the same things again. Beyond this many, they are also printed again.
const rememberedMax = 10_000;

export class ImportReport {
  /** Since {@link beginPass}, including those that were printed earlier. */
  problems = 0;
  remarks = 0;
  /** What the plan has found to copy. */
  readonly planned = { versions: 0, bytes: 0 };
  readonly #printer: Printer;
  readonly #printed = new Set<string>();

  constructor(printer: Printer) {
    this.#printer = printer;
  }

  beginPass(): void {
    this.problems = 0;
    this.remarks = 0;
  }

  async add(event: ImportEvent): Promise<void> {
    if (event.event === "problem") this.problems += 1;
    if (event.event === "remark") this.remarks += 1;
    if (event.event === "bucket") {
      this.planned.versions += event.missing;
      this.planned.bytes += event.missingBytes;
    }
    const text = printable(textOf(event));
    if (this.#printed.has(text)) return;
    if (this.#printed.size < rememberedMax) this.#printed.add(text);
    await this.#printer.line(event, text);
  }
}

function textOf(event: ImportEvent): string {
  switch (event.event) {
    case "bucket": {
      const { name, exists, versioning, objectLock, settings, versions, markers, bytes, missing, gone } = event;
      const facts = [
        `${countText(versions, versioning ? "version" : "object")} (${formatBytes(bytes)})`,
        ...(markers > 0 ? [countText(markers, "delete marker")] : []),
        ...(objectLock ? ["Object Lock"] : []),
        ...settings,
      ];
      const work = `${missing} to copy (${formatBytes(event.missingBytes)})${gone > 0 ? `, ${gone} to purge or replace` : ""}`;
      return `bucket ${name}${exists ? "" : " (new)"}: ${facts.join(", ")}; ${work}`;
    }
    case "accounts": {
      const { users, serviceAccounts, groups, policies } = event;
      const people = [
        countText(users, "user"),
        countText(serviceAccounts, "service account"),
        countText(groups, "group"),
      ];
      return `accounts: ${people.join(", ")}, ${policies} ${policies === 1 ? "policy" : "policies"}`;
    }
    case "remark":
    case "problem":
      return `${event.event}: ${event.subject}${event.versionId ? ` (version ${event.versionId})` : ""}: ${event.message}`;
  }
}
