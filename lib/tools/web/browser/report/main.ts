// Starts the report: fills its fixed parts, and connects the controls with the filter and the panes.

import { FILTER_OPTIONS } from "../../../capture/output/filter_options.ts";
import { valueName } from "../../../../base/text/options.ts";
import { button, byId, colour, tag } from "../dom.ts";
import { byNumber, clock, data, duration, protocols, waitOf } from "./data.ts";
import { detailsOf, linkTo, tableRow, zoomTo } from "./details.ts";
import { layOut, revealSelected } from "./diagram.ts";
import { change, changes, filter, isCut, narrow, select, view } from "./filter.ts";
import { drawTables } from "./tables.ts";
import { drawTimeline } from "./timeline.ts";

for (const [name, value] of data.facts) {
  const style = /not captured|unreadable|failed/.test(name) ? "bad" : "dim";
  byId("facts").append(tag("span", { class: style }, `${name} `, tag("b", {}, value)));
}
byId("more").textContent = data.more;
if (data.loss !== "") byId("findings").append(tag("div", { class: "bad" }, data.loss));
for (const { severity, time, words, filter } of data.findings) {
  const show = (): void => {
    narrow(filter);
    select(view.rows.find((row) => row.time >= time) ?? view.rows.at(-1));
    byId("scroll").focus();
  };
  const way = isCut(filter)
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
byId("legend").append(
  ...protocols.map((name) => tag("span", {}, swatch(name), name)),
  tag("span", {}, swatch("bad"), "error, loss or failed connection"),
  tag("span", {}, swatch("warn"), "new epoch"),
  data.left > 0 ? tag("span", {}, swatch("line"), "messages left out") : "",
  "bars: messages · dots: latency · bands: elections and syncs · dashed: replies",
);

const [find, slower] = ["find", "slower"].map((id) => byId<HTMLInputElement>(id));
find.oninput = () => narrow(find.value);
slower.oninput = () => change({ slower: Number(slower.value) > 0 && `${Number(slower.value)}ms` });
byId("errors").onclick = () => change({ errors: filter.criteria.errors !== true });
byId("reset").onclick = () => narrow("");
for (const [name, option] of Object.entries(FILTER_OPTIONS)) {
  byId("options").append(
    tag("code", { title: option.help }, `--${name} ${valueName(option) ?? ""}`),
  );
}

function draw(): void {
  find.value = filter.text;
  const slowerMs = (filter.criteria.slower ?? 0) / 1e6;
  if (Number(slower.value) !== slowerMs) slower.value = String(slowerMs || "");
  byId("errors").ariaPressed = String(filter.criteria.errors === true);
  byId("doubt").textContent = filter.doubt;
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

// The address keeps the filter for a reload, as #find=options. A link may add a message: &n=12.
function followLink(): void {
  const link = new URLSearchParams(location.hash.slice(1));
  narrow(link.get("find") ?? "");
  select(byNumber.get(Number(link.get("n"))));
}
if (location.hash !== "") byId("state").removeAttribute("open");
showPane("details");
followLink();
addEventListener("hashchange", followLink);
let saving: ReturnType<typeof setTimeout> | undefined;
changes.addEventListener("rows", () => {
  // Browsers ignore a page that changes its address too often, as it would for a key that is held.
  clearTimeout(saving);
  const hash = filter.text && new URLSearchParams({ find: filter.text });
  saving = setTimeout(() => history.replaceState(null, "", `#${hash}`), 100);
});
document.documentElement.dataset.ready = String(view.rows.length);
