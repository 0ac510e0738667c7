// Migrations as they run: where the time went, how long packet-ins waited, and what each party did.
//
//   |── invite ──|──── drain ────|─ take over ─|
//                     |════ packets held ══════|

import { ask } from "./api.js";
import { html, list, say, set } from "./dom.js";
import { nameOf } from "./cluster.js";
import { drawMarks } from "./marks.js";
import { badge } from "./owner.js";
import { duration, time } from "./words.js";

export class Migrations {
  /** The migration whose marks are shown, if somebody has chosen one; else the newest is. */
  chosen = null;

  /** `cancel` is told which migration somebody gives up; it is null where the page only shows. */
  constructor(section, cancel) {
    this.section = section;
    this.rows = section.querySelector(".rows");
    this.marks = section.querySelector(".marks");
    this.cancel = cancel;
  }

  draw(cluster) {
    this.cluster = cluster;
    const records = [...cluster.migrations.values()].sort((a, b) => b.id - a.id);
    set(this.section, "class", records.length ? null : "is-empty");
    this.scale = scaleOf(records);
    const shown = records.find((it) => it.id === this.chosen) ?? records[0];
    list(this.rows, records, (it) => it.id, (it) => this.row(it), (row, it) => this.update(row, it, it === shown));
    this.drawMarks(shown);
    if (records.some((it) => !it.outcome)) this.tick();
  }

  /** Has the bars of running migrations grow. */
  tick() {
    this.timer ??= setTimeout(() => {
      this.timer = null;
      this.draw(this.cluster);
    }, TICK_MS);
  }

  row(it) {
    const parts = {
      name: html("button", { type: "button", class: "name" }, nameOf({ name: it.switch_name, dpid: it.dpid })),
      from: html("span", { class: "way" }),
      bar: html("span", { class: "bar", "aria-hidden": "true" }),
      took: html("span", { class: "took" }),
    };
    const state = html("span", { class: "state" });
    const cancel = html("button", { type: "button", "aria-label": `Cancel migration ${it.id}` }, "Cancel");
    parts.name.addEventListener("click", () => {
      this.chosen = it.id;
      this.draw(this.cluster);
    });
    cancel.addEventListener("click", () => this.cancel(this.cluster.migrations.get(it.id)));
    const began = html("time", {}, time(it.started_at_ms));
    const end = html("span", { class: "end" }, state, cancel);
    const row = html("div", { role: "listitem", "data-migration": it.id }, began, ...Object.values(parts), end);
    row.parts = { ...parts, state, cancel };
    return row;
  }

  update(row, it, isShown) {
    const { name, cancel } = row.parts;
    set(name, "aria-pressed", isShown);
    cancel.hidden = !this.cancel || it.state !== "open";
    const key = it.outcome ? `${it.outcome} ${this.scale}` : null;
    if (key && row.drawn === key) return;
    row.drawn = key;
    const targets = it.winner === null ? it.candidates.map((one) => one.node) : [it.winner];
    row.parts.from.replaceChildren(badge(it.source), " → ", ...targets.map(badge));
    const running_ms = this.cluster.since(it.started_at_ms);
    row.parts.bar.replaceChildren(...(it.phases ? phasesOf(it.phases, this.scale) : [runningOf(it, running_ms, this.scale)]));
    say(row.parts.took, it.phases ? duration(it.phases.total_us / 1000) : it.outcome ? "" : duration(running_ms));
    say(row.parts.state, stateOf(it));
    set(row.parts.state, "title", [it.actor, it.reason].filter(Boolean).join(": "));
    set(row, "class", it.state);
  }

  /** Asks for the marks of a migration whenever its state is another than the one drawn. */
  async drawMarks(it) {
    this.marks.hidden = !it;
    this.wanted = it && `${it.id} ${it.state}`;
    if (!it || this.drawn === this.wanted || this.isAsking) return;
    const asked = this.wanted;
    this.isAsking = true;
    try {
      drawMarks(this.marks, await ask(`v1/migrations/${it.id}`));
    } catch (error) {
      this.marks.replaceChildren(html("p", { class: "error" }, error.message));
    }
    this.isAsking = false;
    this.drawn = asked;
    if (this.wanted !== asked) this.draw(this.cluster);
  }
}

/** Returns how long the longest bar is, in microseconds: a migration that took far longer than others does not flatten them. */
function scaleOf(records) {
  const totals = records.filter((it) => it.phases).map((it) => it.phases.total_us).sort((a, b) => a - b);
  const median = totals[Math.floor(totals.length / 2)] ?? 50_000;
  return Math.min(totals.at(-1) ?? median, 2 * median) || 1;
}

/** Places the phases by time. Between the last two, the source's word is on its way to the target. */
function phasesOf(phases, scale) {
  const whole = Math.max(phases.total_us, scale);
  const part = (name, begin, us) => {
    const element = html("i", { class: name, title: `${name.replace("-", " ")}: ${duration(us / 1000)}` });
    element.style.left = `${(100 * Math.max(0, begin)) / whole}%`;
    element.style.width = `${(100 * us) / whole}%`;
    return element;
  };
  const invited = phases.open_us + phases.prepare_us;
  return [
    part("prepare", 0, invited),
    part("invite", invited, phases.invite_us),
    part("drain", invited + phases.invite_us, phases.drain_us),
    part("take-over", phases.total_us - phases.take_over_us, phases.take_over_us),
    part("window", phases.total_us - phases.window_us, phases.window_us),
  ];
}

function runningOf(it, running_ms, scale) {
  const element = html("i", { class: it.outcome ? "aborted" : "running" });
  element.style.width = it.outcome ? "0" : `${Math.min(100, (100_000 * running_ms) / scale)}%`;
  return element;
}

function stateOf(it) {
  if (it.state === "aborted") return `aborted: ${it.aborted_because ?? "no reason given"}`;
  if (it.state !== "done") return it.state;
  const held = it.buffered + it.shadowed;
  return it.window_us === null ? String(held) : `${held} in ${duration(it.window_us / 1000)}`;
}

const TICK_MS = 100;
