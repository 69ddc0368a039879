/** R and W as brackets over the N replicas. If they overlap, every read sees every acknowledged write. */
import { svg } from "../../ui/h.js";

const stepPx = 44;
const leftPx = 26;

export function quorumPicture(options: { replicas: number; read: number; write: number }): SVGSVGElement {
  const { replicas, read, write } = options;
  const overlap = Math.max(0, read + write - replicas);
  const width = leftPx * 2 + (replicas - 1) * stepPx;
  const x = (index: number) => leftPx + index * stepPx;
  const description =
    overlap > 0
      ? `Of ${replicas} replicas, a read needs ${read} and a write needs ${write}: they share at least ${overlap}.`
      : `Of ${replicas} replicas, a read needs ${read} and a write needs ${write}: they may share none.`;
  return svg(
    "svg",
    { class: "quorum-picture", viewBox: `0 0 ${width} 96`, width, height: 96, role: "img", "aria-label": description },
    bracket({ from: x(0), to: x(write - 1), y: 22, up: true, text: `W ${write}` }),
    Array.from({ length: replicas }, (_, index) => {
      const isInBothQuorums = index < write && index >= replicas - read;
      return [
        svg("circle", { class: `quorum-node${isInBothQuorums ? " both" : ""}`, cx: x(index), cy: 48, r: 11 }),
        isInBothQuorums && svg("path", { class: "quorum-tick", d: `M${x(index) - 4.5} 48l3 3.5 6-7` }),
      ];
    }),
    bracket({ from: x(replicas - read), to: x(replicas - 1), y: 74, up: false, text: `R ${read}` }),
  );
}

function bracket(options: { from: number; to: number; y: number; up: boolean; text: string }): SVGElement {
  const { from, to, y, up, text } = options;
  const tip = up ? 7 : -7;
  return svg(
    "g",
    { class: up ? "quorum-write" : "quorum-read" },
    svg("path", { d: `M${from - 12} ${y + tip}v${-tip}H${to + 12}v${tip}` }),
    svg("text", { x: (from + to) / 2, y: up ? y - 7 : y + 17, "text-anchor": "middle" }, text),
  );
}
