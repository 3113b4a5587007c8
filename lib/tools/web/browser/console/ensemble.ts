// Shows the verdict, and draws the members: the leader above, with a line to each of its learners.

import type { MemberStatus, Status } from "../../../status/status.ts";
import { sizeText } from "../../../../base/text/amounts.ts";
import { byId, colour, tag } from "../dom.ts";
import { facts } from "./parts.ts";
import { update } from "./update.ts";

const TONES = { healthy: "good", degraded: "warn", down: "bad", unknown: "dim" };
const SVG = "http://www.w3.org/2000/svg";
const [leaders, others] = [tag("div", {}), tag("div", {})];
const lines = document.createElementNS(SVG, "svg");
byId("members").append(lines, leaders, others);
new ResizeObserver(drawLines).observe(byId("members"));

export function showVerdict(verdict: keyof typeof TONES, reason: string): void {
  document.title = `${verdict} · zkpeer console`;
  document.body.classList.toggle("stale", verdict === "unknown");
  byId("verdict").className = `panel ${TONES[verdict]}`;
  update(byId("verdict"), tag("b", {}, verdict), " ", tag("span", {}, reason));
}

export function showEnsemble({ verdict, reason, findings, unknown, notes, members }: Status): void {
  showVerdict(verdict, reason);
  update(
    byId("findings"),
    ...findings.map(({ reason, advice }, i) =>
      tag(
        "li",
        {},
        tag("p", { class: "warn" }, i === 0 ? "" : reason),
        tag("b", {}, "To do: "),
        advice,
      )
    ),
  );
  update(
    byId("unknown"),
    ...notes.map(({ what, advice }) => tag("li", {}, `Note: ${what}; ${advice}`)),
    ...unknown.map(({ what, advice }) => tag("li", {}, `Unknown: ${what}; ${advice}`)),
  );
  update(leaders, ...members.filter(({ role }) => role === "leader").map(card));
  update(others, ...members.filter(({ role }) => role !== "leader").map(card));
  drawLines();
}

export const labelOf = ({ id, address }: MemberStatus): string =>
  id === null ? `${address}` : `member ${id}`;

function card(member: MemberStatus): HTMLElement {
  const { role, address, server, version, zxid, lag, sessions, latencyMs, znodes, dataBytes } =
    member;
  const isWell = member.findings.length === 0 && role !== "looking" && role !== "read-only";
  const tone = role === "down" ? "bad" : isWell ? "good" : "warn";
  const latency = latencyMs && `${latencyMs.average.toFixed(1)} ms`;
  return tag(
    "article",
    {
      class: `member panel ${tone}`,
      "data-key": labelOf(member),
      "data-role": role,
      "data-tone": tone,
    },
    tag("h2", {}, tag("span", {}, labelOf(member)), " ", role),
    tag(
      "p",
      { class: "dim" },
      [address, server && `${server}\u00a0${version ?? ""}`].filter(Boolean).join(" · "),
    ),
    facts({
      zxid,
      lag,
      sessions,
      latency,
      znodes,
      size: dataBytes === null ? null : sizeText(dataBytes),
    }),
  );
}

function drawLines(): void {
  lines.replaceChildren();
  const [leader, rival] = leaders.querySelectorAll("article");
  if (leader === undefined || rival !== undefined) return;
  const middle = (card: HTMLElement): number => card.offsetLeft + card.offsetWidth / 2;
  const [fromX, fromY] = [middle(leader), leader.offsetHeight];
  for (const card of others.querySelectorAll("article")) {
    const { role = "", tone = "" } = card.dataset;
    if (!["follower", "observer", "syncing"].includes(role)) continue;
    const [x, y] = [middle(card), card.offsetTop];
    const line = lines.appendChild(document.createElementNS(SVG, "path"));
    line.setAttribute("d", `M${fromX} ${fromY}C${fromX} ${y} ${x} ${fromY} ${x} ${y}`);
    line.style.stroke = colour(tone);
    if (role !== "follower") line.style.strokeDasharray = "5";
  }
}
