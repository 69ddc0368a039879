/** Judges and prints what an import finds: one line for each event, as text or as JSON. */
import type { ImportEvent } from "@quorumfs/connectors/import";
import { CopyJudgement, type CopyPart, type CopyRemark, countText, formatBytes } from "@quorumfs/core";
import type { Printer } from "../output/printer.js";
import { printable } from "../output/wording.js";

// Each pass finds the same things again. Beyond this many, they are also printed again.
const rememberedMax = 10_000;

type Judged = { readonly event: "remark" | "problem"; readonly versionId?: string | undefined } & CopyRemark;
type Line = Exclude<ImportEvent, { event: "finding" }> | Judged;

export class ImportReport {
  /** Since {@link beginPass}, including what was printed earlier. */
  judgement: CopyJudgement;
  remarks = 0;
  /** What the plan has found to copy. */
  readonly planned = { versions: 0, bytes: 0 };
  readonly #printer: Printer;
  readonly #allowed: ReadonlySet<CopyPart>;
  readonly #printed = new Set<string>();
  /** What the judgement has just said. It cannot wait for the printer. */
  readonly #said: Judged[] = [];

  /** The missing rights that have had their remark. Undefined unless the user accepts what they cost. */
  readonly #skippedRights: Set<string> | undefined;

  constructor(printer: Printer, allowed: ReadonlySet<CopyPart>, { skipsDenied }: { readonly skipsDenied: boolean }) {
    this.#skippedRights = skipsDenied ? new Set() : undefined;
    this.#printer = printer;
    this.#allowed = allowed;
    this.judgement = this.#newJudgement();
  }

  get problems(): number {
    return this.judgement.lossCount;
  }

  beginPass(): void {
    this.judgement = this.#newJudgement();
    this.remarks = 0;
    this.#skippedRights?.clear();
  }

  async add(event: ImportEvent): Promise<void> {
    if (event.event === "bucket") {
      this.planned.versions += event.missing;
      this.planned.bytes += event.missingBytes;
    }
    if (event.event !== "finding") return this.#print(event);
    const { subject, part, versionId, right } = event;
    const message = right ? `${event.message}; the source's key lacks ${right}` : event.message;
    if (right && this.#skippedRights) {
      if (!this.#skippedRights.has(right))
        this.judgement.remark({
          subject,
          message: `${message} (--skip-denied accepts this, and any further such loss)`,
        });
      this.#skippedRights.add(right);
    } else if (part) {
      const advice = right ? "; --skip-denied goes on without all that it may not read" : "";
      this.judgement.lose({ ...event, part, message: message + advice });
    } else this.judgement.remark(event);
    for (const line of this.#said.splice(0)) await this.#print({ ...line, ...(versionId && { versionId }) });
  }

  #newJudgement(): CopyJudgement {
    return new CopyJudgement(this.#allowed, {
      note: (_, fields) => {
        this.remarks += 1;
        this.#said.push({ event: "remark", ...fields });
      },
      problem: (_, fields) => this.#said.push({ event: "problem", ...fields }),
    });
  }

  async #print(line: Line): Promise<void> {
    const text = printable(textOf(line));
    if (this.#printed.has(text)) return;
    if (this.#printed.size < rememberedMax) this.#printed.add(text);
    await this.#printer.line(line, text);
  }
}

function textOf(event: Line): string {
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
