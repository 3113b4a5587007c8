// Draws the time line: bars for the number of messages, dots for latencies, bands for incidents.
// The pointer and the keys zoom it.

import { byId, canvasColour } from "../dom.ts";
import { clock, colourOf, data, isBad, labelOf, protocols, type Row, waitOf } from "./data.ts";
import { END, filter, select, view, zoom } from "./filter.ts";

const [LEFT, BARS_BOTTOM, DOTS_BOTTOM, DOTS_HEIGHT, AXIS, HEIGHT] = [52, 78, 150, 58, 158, 176];
const BAR_WIDTH = 4;
const [box, brush, tip] = ["time", "brush", "tip"].map((id) => byId(id));
const canvas = byId<HTMLCanvasElement>("timeline");
const bands = data.incidents.filter(({ type }) => /election|sync|epoch|loss|connection/.test(type));
/** Latencies have a logarithmic scale between these powers of ten. */
const powers = data.messages.map(waitOf).filter((ms) => ms > 0).map(Math.log10);
const low = Math.floor(powers.reduce((a, b) => Math.min(a, b), 0));
const high = Math.ceil(powers.reduce((a, b) => Math.max(a, b), 1));

let width = 0;
const msPerPixel = (): number => (filter.to - filter.from) / (width - LEFT - 8);
const xOf = (time: number): number => LEFT + (time - filter.from) / msPerPixel();
const timeOf = (x: number): number => filter.from + Math.max(0, x - LEFT) * msPerPixel();
const yOf = (ms: number): number =>
  DOTS_BOTTOM - (Math.log10(ms) - low) / (high - low) * DOTS_HEIGHT;
const short = (ms: number): string =>
  ms < 1000 ? `${+ms.toFixed(4)} ms` : `${+(ms / 1000).toFixed(7)} s`;

type Fill = (colour: string, x: number, y: number, width: number, height: number) => void;

export function drawTimeline(): void {
  const pen = canvas.getContext("2d");
  if (pen === null) return;
  width = box.clientWidth;
  [canvas.width, canvas.height] = [width * devicePixelRatio, HEIGHT * devicePixelRatio];
  canvas.style.width = `${width}px`;
  pen.scale(devicePixelRatio, devicePixelRatio);
  pen.font = "11px system-ui";
  const colours: Record<string, string> = {};
  const fill: Fill = (colour, ...place) => {
    pen.fillStyle = colours[colour] ??= canvasColour(colour);
    pen.fillRect(...place);
  };
  const write = (text: string, x: number, y: number): void => {
    pen.fillStyle = colours.dim ??= canvasColour("dim");
    if (x + pen.measureText(text).width < width) pen.fillText(text, x, y);
  };
  for (const [from, to] of data.gaps.filter(([, to]) => to >= filter.from)) {
    const x = Math.max(LEFT, xOf(from));
    fill("line", x, 0, Math.min(width, xOf(to)) - x, BARS_BOTTOM);
  }
  for (const band of bands.filter(({ time }) => time >= filter.from)) {
    const x = Math.max(LEFT, xOf(band.from));
    pen.globalAlpha = band.from === band.time ? 0.7 : 0.18;
    fill(colourOf(band), x, 0, Math.max(2, xOf(band.time) - x), AXIS);
  }
  pen.globalAlpha = 1;
  const least = 90 * msPerPixel();
  const unit = 10 ** Math.floor(Math.log10(least));
  const step = unit * ([1, 2, 5].find((factor) => factor * unit >= least) ?? 10);
  for (let time = Math.ceil(filter.from / step) * step; time <= filter.to; time += step) {
    fill("line", xOf(time), 0, 1, AXIS);
    write(`+${short(time)}`, xOf(time), HEIGHT - 5);
  }
  for (let power = low; power <= high; power += 2) {
    fill("line", LEFT, yOf(10 ** power), width, 1);
    write(short(10 ** power), 3, yOf(10 ** power) + 4);
  }
  write(`${drawBars(fill)} messages`, 3, 12);
  for (const row of view.rows) {
    if (waitOf(row) > 0) fill(colourOf(row), xOf(row.time) - 1, yOf(waitOf(row)) - 1, 3, 3);
  }
  if (view.selected !== null) fill("text", xOf(view.selected.time), 0, 1, AXIS);
}

/** Returns the number of messages in the highest bar. */
function drawBars(fill: Fill): number {
  const bars: Row[][] = [];
  for (const row of view.rows) {
    if ("n" in row) (bars[Math.floor(xOf(row.time) / BAR_WIDTH)] ??= []).push(row);
  }
  const most = bars.reduce((count, bar) => Math.max(count, bar.length), 0);
  bars.forEach((bar, at) => {
    let y = BARS_BOTTOM;
    for (const protocol of protocols) {
      const count = bar.filter((row) => "n" in row && row.protocol === protocol).length;
      const height = Math.ceil(count / most * DOTS_HEIGHT);
      fill(protocol, at * BAR_WIDTH, y -= height, 3, height);
    }
    if (bar.some(isBad)) fill("bad", at * BAR_WIDTH, y - 4, 3, 3);
  });
  return most;
}

function nearest({ offsetX: x, offsetY: y }: MouseEvent): Row | undefined {
  const distance = (row: Row): number =>
    Math.hypot(xOf(row.time) - x, y < BARS_BOTTOM ? 0 : yOf(waitOf(row)) - y);
  return view.rows.filter((row) => distance(row) < 12).sort((a, b) => distance(a) - distance(b))[0];
}

let dragged = 0;
box.onpointerdown = ({ offsetX, pointerId }) => {
  dragged = offsetX;
  box.setPointerCapture(pointerId);
};
box.onpointermove = (event) => {
  const { offsetX: x, offsetY: y } = event;
  tip.hidden = box.hasPointerCapture(event.pointerId);
  brush.hidden = !tip.hidden;
  brush.style.cssText = `left:${Math.min(dragged, x)}px;width:${Math.abs(x - dragged)}px`;
  const row = (y > BARS_BOTTOM ? nearest(event) : undefined) ??
    bands.find(({ from, time }) => xOf(from) - 3 <= x && x <= xOf(time) + 3);
  tip.textContent = row === undefined ? clock(timeOf(x)) : "n" in row ? labelOf(row) : row.words;
  tip.style.left = `${Math.min(x + 12, width - tip.offsetWidth - 6)}px`;
  tip.style.top = `${Math.min(y + 14, HEIGHT - tip.offsetHeight - 4)}px`;
};
box.onpointerup = (event) => {
  if (!box.hasPointerCapture(event.pointerId)) return;
  brush.hidden = true;
  const [left, right] = [dragged, event.offsetX].sort((a, b) => a - b);
  if (right - left > 4) zoom(timeOf(left), timeOf(right));
  else select(nearest(event));
};
box.onpointerleave = () => tip.hidden = brush.hidden = true;
box.ondblclick = () => zoom();
box.onkeydown = ({ key }) => {
  const { from, to } = filter;
  const quarter = (to - from) / 4;
  const move = (by: number): void => zoom(from + by, to + by);
  if (key === "+") zoom(from + quarter, to - quarter);
  if (key === "-") zoom(from - 2 * quarter, to + 2 * quarter);
  if (key === "0") zoom();
  if (key === "ArrowLeft") move(-Math.min(quarter, from));
  if (key === "ArrowRight") move(Math.min(quarter, END - to));
};
