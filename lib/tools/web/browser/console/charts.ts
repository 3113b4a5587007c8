// The live charts, with a line for each member. Rates and latencies are differences between two looks.

import type UPlot from "uplot";
import type { MemberStatus, Status } from "../../../status/status.ts";
import { epochOf } from "../../../../base/ids.ts";
import { byId, canvasColour, tag } from "../dom.ts";
import { labelOf } from "./ensemble.ts";

/** The server puts the library before this script. */
declare const uPlot: typeof UPlot | undefined;

const KEPT_MS = 300_000;
const HEIGHT = 130;
const COLOURS = 6;
/** The distances between the ticks of a count. */
const WHOLE_STEPS = Array.from(
  { length: 30 },
  (_, i) => [1, 2, 5][i % 3] * 10 ** Math.floor(i / 3),
);

type Measure = (now: MemberStatus, before: MemberStatus, seconds: number) => number;

/** NaN and negative values, as after a restart, become gaps. */
const MEASURES: Record<string, Measure> = {
  "Requests per second": (now, before, seconds) =>
    ((now.packetsReceived ?? NaN) - (before.packetsReceived ?? NaN)) / seconds,
  "Transactions per second": (now, before, seconds) => {
    if (now.zxid === null || before.zxid === null) return NaN;
    const [to, from] = [BigInt(now.zxid), BigInt(before.zxid)];
    return epochOf(to) === epochOf(from) ? Number(to - from) / seconds : NaN;
  },
  "Latency in ms": ({ timed, latencyMs }, before) =>
    timed && before.timed
      ? (timed.sumMs - before.timed.sumMs) / (timed.count - before.timed.count)
      : latencyMs?.average ?? NaN,
  "Lag in transactions": ({ lag }) => lag ?? NaN,
};

/** What a member holds. These axes do not begin at 0, so that a leak shows in a large tree too. */
const COUNTS: Record<string, Measure> = {
  "Znodes": ({ znodes }) => znodes ?? NaN,
  "Watches": ({ watches }) => watches ?? NaN,
  "Sessions": ({ sessions }) => sessions ?? NaN,
};

const charts = Object.entries({ ...MEASURES, ...COUNTS }).map(([title, measure]) => {
  const box = tag(
    "div",
    {},
    typeof uPlot === "undefined" ? "Charts need uplot: run npm install." : "",
  );
  const isCount = title in COUNTS;
  byId("charts").append(
    tag("div", { class: isCount ? "panel count" : "panel" }, tag("h2", {}, title), box),
  );
  return { measure, isCount, box, plot: null as UPlot | null };
});
const dark = matchMedia("(prefers-color-scheme: dark)");
let looks: Status[] = [];
/** The members and the theme for which the plots were made. */
let madeFor = "";

export function addToCharts(status: Status): void {
  looks = [
    ...looks.filter(({ time }) => time < status.time && time > status.time - KEPT_MS),
    status,
  ];
  draw();
}

function draw(): void {
  if (typeof uPlot === "undefined" || byId("charts").clientWidth === 0) return;
  const labels = looks.at(-1)?.members.map(labelOf) ?? [];
  const times = looks.slice(1).map(({ time }) => time / 1000);
  const wanted = `${labels} ${dark.matches}`;
  for (const chart of charts) {
    if (chart.plot === null || madeFor !== wanted) {
      chart.plot?.destroy();
      chart.plot = new uPlot(
        optionsFor(labels, chart.isCount),
        [[], ...labels.map(() => [])],
        chart.box,
      );
    }
    chart.plot.setSize({ width: chart.box.clientWidth, height: HEIGHT });
    chart.plot.setData([times, ...labels.map((label) => valuesOf(label, chart.measure))]);
  }
  madeFor = wanted;
}

function valuesOf(label: string, measure: Measure): (number | null)[] {
  const states = looks.map(({ members }) => members.find((member) => labelOf(member) === label));
  return states.slice(1).map((now, i) => {
    const before = states[i];
    const value = now && before
      ? measure(now, before, (looks[i + 1].time - looks[i].time) / 1000)
      : NaN;
    return Number.isFinite(value) && value >= 0 ? value : null;
  });
}

function optionsFor(labels: readonly string[], isCount: boolean): UPlot.Options {
  const axis = {
    stroke: canvasColour("dim"),
    grid: { stroke: canvasColour("line"), width: 1 },
    ticks: { show: false },
  };
  const clock = (seconds: number): string => new Date(seconds * 1000).toTimeString().slice(0, 8);
  const amount =
    new Intl.NumberFormat("en", isCount ? {} : { notation: "compact", maximumSignificantDigits: 3 })
      .format;
  // Without the pointer, the legend shows the newest values.
  const legend =
    (text: (value: number) => string): UPlot.Series.Value => ({ data }, _, series, at) => {
      const value = data[series]?.[at ?? data[0].length - 1];
      return typeof value === "number" ? text(value) : "-";
    };
  return {
    width: 300,
    height: HEIGHT,
    cursor: { y: false, drag: { x: false } },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - 30), max] },
      y: { range: (_, min, max) => isCount ? around(min, max) : [0, Math.max(1, max * 1.1)] },
    },
    axes: [
      { ...axis, size: 24, space: 80, values: (_, ticks) => ticks.map(clock) },
      {
        ...axis,
        ...isCount ? { size: widthOf, incrs: WHOLE_STEPS } : { size: 42 },
        values: (_, ticks) => ticks.map(amount),
      },
    ],
    series: [
      { label: "time", value: legend(clock) },
      ...labels.map((label, i) => ({
        label,
        stroke: canvasColour(`member${i % COLOURS}`),
        width: 1.5,
        points: { show: true, size: 2 },
        value: legend(amount),
      })),
    ],
  };
}

/** At least four wide, so that a steady count has ticks too. */
function around(min: number, max: number): [number, number] {
  const margin = Math.max(2, (max - min) / 10);
  return [Math.max(0, min - margin), Math.max(4, max + margin)];
}

/** Room for the longest label of an axis, in pixels. */
const widthOf = (_: UPlot, labels: string[] | null): number =>
  Math.max(42, 14 + 7 * (labels?.at(-1)?.length ?? 0));

dark.onchange = draw;
addEventListener("resize", draw);
