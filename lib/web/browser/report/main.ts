// Starts the report: fills its fixed parts, and connects the controls with the filter and the panes.

import { button, byId, colour, tag } from "../dom.ts";
import { byNumber, clock, data, duration, protocols, waitOf } from "./data.ts";
import { detailsOf, linkTo, tableRow, zoomTo } from "./details.ts";
import { layOut, revealSelected } from "./diagram.ts";
import { changes, filter, narrow, OPEN, select, view } from "./filter.ts";
import { drawTables } from "./tables.ts";
import { drawTimeline } from "./timeline.ts";

for (const [name, value] of data.facts) {
  const style = /not captured|unreadable|failed/.test(name) ? "bad" : "dim";
  byId("facts").append(tag("span", { class: style }, `${name} `, tag("b", {}, value)));
}
byId("more").textContent = data.more;
if (data.loss !== "") byId("findings").append(tag("div", { class: "bad" }, data.loss));
for (const { severity, time, words, filter, shows } of data.findings) {
  const isCut = data.gaps.some(([from, to]) => from < shows.to && to > shows.from);
  const show = (): void => {
    narrow({ ...OPEN, ...shows });
    select(view.rows.find((row) => row.time >= time) ?? view.rows.at(-1));
    byId("scroll").focus();
  };
  const way = isCut
    ? tag(
      "span",
      { class: "dim" },
      "For all its messages, decode again with ",
      tag("code", {}, filter),
    )
    : tag("span", { class: "link", title: filter }, "Show its messages");
  const made = button(
    "",
    show,
    tag("b", {}, `${clock(time).slice(0, 12)} ${severity}: `),
    `${words.replace(/(\d) (m?s\b)/g, "$1\u00a0$2")} `,
    way,
  );
  made.style.setProperty(
    "--severity",
    colour({ critical: "bad", warning: "warn", notice: "accent" }[severity]),
  );
  byId("findings").append(made);
}
const [verdict, reason] = data.verdict.split("\n");
byId("findings").append(verdict);
if (reason !== undefined) byId("findings").append(tag("div", { class: "dim" }, ` ${reason}`));
byId("judged").textContent = data.judged;
drawTables();
for (const incident of data.incidents) {
  const link = button("link", () => zoomTo(incident), clock(incident.time));
  byId("incidents").append(tag("p", {}, link, ` ${incident.words}`));
}
const slowest = data.messages.filter(waitOf).sort((a, b) => waitOf(b) - waitOf(a)).slice(0, 50)
  .map((message) => tableRow(data.lanes[message.lanes[0]].name, linkTo(message)));
byId("slowest").append(tag("table", {}, ...slowest));

const PANES = ["details", "incidents", "slowest"];
const tabs = PANES.map((id) => Object.assign(button("", () => showPane(id), id), { role: "tab" }));
byId("tabs").append(...tabs);
function showPane(shown: string): void {
  for (const id of PANES) byId(id).hidden = id !== shown;
  for (const tab of tabs) tab.ariaSelected = String(tab.textContent === shown);
  byId("side").scrollTop = 0;
}

const swatch = (name: string): Node =>
  tag("i", { class: "swatch", style: `color:${colour(name)}` });
const toggle = (name: string): void =>
  narrow({ hidden: protocols.filter((one) => filter.hidden.includes(one) !== (one === name)) });
const switches = protocols.map((name) => button("", () => toggle(name), swatch(name), name));
byId("legend").append(
  ...switches,
  tag("span", {}, swatch("bad"), "error, loss or failed connection"),
  tag("span", {}, swatch("warn"), "new epoch"),
  data.left > 0 ? tag("span", {}, swatch("line"), "messages left out") : "",
  "bars: messages · dots: latency · bands: elections and syncs · dashed: replies",
);

const [find, slower] = ["find", "slower"].map((id) => byId<HTMLInputElement>(id));
find.oninput = () => narrow({ find: find.value });
slower.oninput = () => narrow({ slower: Number(slower.value) });
byId("errors").onclick = () => narrow({ errors: !filter.errors });
byId("reset").onclick = () => narrow(OPEN);

function draw(): void {
  find.value = filter.find;
  if (Number(slower.value) !== filter.slower) slower.value = String(filter.slower || "");
  byId("errors").ariaPressed = String(filter.errors);
  switches.forEach((one, i) => one.ariaPressed = String(!filter.hidden.includes(protocols[i])));
  const count = `${view.rows.filter((row) => "n" in row).length} of ${data.messages.length}`;
  byId("count").textContent = `${count} messages in ${duration(filter.to - filter.from)}`;
  drawTimeline();
  layOut();
}
changes.addEventListener("rows", draw);
changes.addEventListener("selected", () => {
  if (view.selected !== null) byId("details").replaceChildren(...detailsOf(view.selected));
  showPane("details");
  drawTimeline();
  revealSelected();
});
addEventListener("resize", draw);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);

// A link may name what to show: #n=12, #find=words, #range=from,to (milliseconds).
const link = new URLSearchParams(location.hash.slice(1));
const [from, to] = link.get("range")?.split(",").map(Number) ?? [];
if (link.size > 0) byId("state").removeAttribute("open");
showPane("details");
narrow({ from: from || 0, to: to || OPEN.to, find: link.get("find") ?? "" });
select(byNumber.get(Number(link.get("n"))));
document.documentElement.dataset.ready = String(view.rows.length);
