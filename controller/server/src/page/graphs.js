// Graphs over time: the load of each node, and how long migrations took.

import { set, svg } from "./dom.js";
import { classOf } from "./owner.js";
import { duration, rate, time } from "./words.js";

export class Graphs {
  constructor(section) {
    this.load = section.querySelector("#load-graph svg");
    this.times = section.querySelector("#time-graph svg");
    new ResizeObserver(() => this.cluster && this.draw(this.cluster)).observe(section);
  }

  draw(cluster) {
    this.cluster = cluster;
    const { loads } = cluster;
    const ids = [...cluster.nodes.keys()];
    const points = loads.flatMap((it) => ids.map((id) => [it.at_ms, it.byNode.get(id) ?? 0]));
    const last = ids.map((id) => `node ${id} ${rate(loads.at(-1)?.byNode.get(id) ?? 0)}`);
    const done = [...cluster.migrations.values()].filter((it) => it.phases?.total_us);
    // Both graphs cover the time for which the page keeps loads, and less while nothing is that old.
    const times = [...loads.map((it) => it.at_ms), ...done.map((it) => it.started_at_ms)];
    const end = Math.max(...times);
    const span = [Math.min(end - SHORTEST_MS, ...times.filter((at) => at >= Math.min(end - LONGEST_MS, loads[0]?.at_ms ?? end))), end];
    const shown = done.filter((it) => it.started_at_ms >= span[0]);
    plot(this.load, span, points, rate, `Packet-ins a second: ${last.join(", ")}`, (x, y) => ids.map((id) => {
      const line = loads.map((it) => `${x(it.at_ms)},${y(it.byNode.get(id) ?? 0)}`);
      return svg("polyline", { class: classOf(id), points: line.join(" ") }, svg("title", {}, `node ${id}`));
    }));
    const took = (it) => it.phases.total_us / 1000;
    plot(this.times, span, shown.map((it) => [it.started_at_ms, took(it)]), duration, `Times of ${shown.length} migrations`, (x, y) => shown.map((it) =>
      svg("circle", { class: classOf(it.winner), cx: x(it.started_at_ms), cy: y(took(it)), r: 3 },
        svg("title", {}, `migration ${it.id}: ${duration(took(it))}`))));
  }
}

/** Draws axes that have room for all points, and what `marks` returns for their scales. */
function plot(picture, [begin, end], points, words, label, marks) {
  const { width, height } = picture.getBoundingClientRect();
  const key = `${width} ${height} ${begin} ${end} ${points.length} ${points.at(-1)}`;
  if (picture.drawn === key) return;
  picture.drawn = key;
  set(picture, "aria-label", label);
  if (!points.length) return picture.replaceChildren(svg("text", { x: LEFT, y: height / 2 }, "Nothing yet."));
  const top = roundUp(Math.max(...points.map(([, value]) => value)));
  const x = (at) => (LEFT + ((width - LEFT - 8) * (at - begin)) / (end - begin)).toFixed(1);
  const y = (value) => (8 + (height - 8 - BOTTOM) * (1 - value / top)).toFixed(1);
  const level = (value) => [
    svg("line", { x1: LEFT, x2: width - 8, y1: y(value), y2: y(value) }),
    svg("text", { class: "end", x: LEFT - 6, y: Number(y(value)) + 3 }, value ? words(value) : "0"),
  ];
  picture.replaceChildren(...[0, top / 2, top].flatMap(level), ...marks(x, y),
    svg("text", { x: LEFT, y: height - 3 }, time(begin)), svg("text", { class: "end", x: width - 8, y: height - 3 }, time(end)));
}

function roundUp(value) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(1, value)));
  return unit * ([1, 2, 4, 6, 8].find((step) => step * unit >= value) ?? 10);
}

const LEFT = 52;
const BOTTOM = 18;
const SHORTEST_MS = 30_000;
const LONGEST_MS = 300_000;
