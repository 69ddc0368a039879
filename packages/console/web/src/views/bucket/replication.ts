/** The lag of a bucket's replications: by `quorumfs replicate`, and to or from a second site. */
import type { ReplicationView } from "../../../../src/api/index.js";
import { slot } from "../../ui/dynamic.js";
import { every } from "../../ui/every.js";
import { formatDuration, formatRoughly, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { displayName } from "../../ui/display-name.js";
import { stateBadge, type StateStyle } from "../../ui/state.js";
import type { EditedBucket } from "./edited-bucket.js";

const reportEveryMs = 5_000;
/** After this many missed reports, a replication has probably stopped. */
const missedReportsMax = 6;
const lagWarningMs = 60_000;

export function replicationPanel({ details, reload }: EditedBucket): HTMLElement {
  const emptyText = [
    "None is running. ",
    h("code", {}, "quorumfs replicate"),
    " keeps a copy in another cluster or in S3.",
  ];
  every(reportEveryMs, () => {
    if (details().replications.length > 0) void reload();
  });
  return panel(
    { title: "Replication" },
    slot(() => itemList(details().replications.map(item), emptyText)),
  );
}

function item(replication: ReplicationView): HTMLElement {
  const { prefix, target, pending, failing } = replication;
  const facts = [
    prefix === "" ? "the whole bucket" : `${displayName(prefix)}*`,
    pending > 0 && `${plural(pending, "file")} waiting`,
    failing > 0 && `${failing} failing`,
    replication.problem,
  ];
  return listItem(displayName(target), facts.filter(Boolean).join(" · "), stateBadge(styleOf(replication)));
}

function styleOf({ lagMs, failing, problem, silentMs }: ReplicationView): StateStyle {
  if (silentMs > missedReportsMax * reportEveryMs) {
    return { tone: "error", word: `silent for ${formatRoughly(silentMs)}` };
  }
  return {
    tone: problem || failing > 0 || lagMs > lagWarningMs ? "warning" : "good",
    word: `${formatDuration(lagMs)} behind`,
  };
}
