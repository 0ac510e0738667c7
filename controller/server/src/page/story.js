// The story of one switch: who owns it and who would take over, its sessions, its hosts and every change of ownership.

import { ask } from "./api.js";
import { html, say } from "./dom.js";
import { nameOf } from "./cluster.js";
import { badge } from "./owner.js";
import { duration, rate, time } from "./words.js";

export class Story {
  dpid = null;

  /** `move` is told which switch somebody wants to move; it is null where the page only shows. `close` ends the story. */
  constructor(section, move, close) {
    this.section = section;
    this.title = html("h2");
    this.facts = html("dl");
    this.seats = html("div");
    this.changes = html("ol", { class: "history" });
    const closes = html("button", { type: "button", class: "close", "aria-label": "Close" }, "×");
    closes.addEventListener("click", close);
    this.moves = html("button", { type: "button", class: "move" }, "Move…");
    this.moves.hidden = !move;
    this.moves.addEventListener("click", () => move(this.dpid));
    const parts = [this.facts, html("h3", {}, "Sessions"), this.seats, html("h3", {}, "History"), this.changes];
    section.append(html("header", {}, this.title, this.moves, closes), html("div", { class: "body", ...scrolls }, ...parts));
  }

  draw(cluster, dpid) {
    const it = cluster.switches.get(dpid);
    this.section.hidden = !it;
    if (!it) return void (this.dpid = null);
    say(this.title, nameOf(it));
    this.drawFacts(cluster, it);
    // Whatever changes its place in the log may change its story.
    const key = JSON.stringify(it);
    if (this.key === key) return;
    if (this.dpid !== dpid) this.changes.replaceChildren();
    this.key = key;
    this.dpid = dpid;
    this.load();
  }

  drawFacts(cluster, it) {
    const hosts = cluster.hosts.get(it.dpid) ?? [];
    const facts = [
      ["Datapath", it.dpid],
      ["Owner", it.owner === null ? "none" : badge(it.owner)],
      ["Standbys", it.standbys.length ? html("span", {}, ...it.standbys.map(badge)) : "none"],
      ["Token", it.token],
      ["Tenant", it.tenant],
      ["Certificate", it.pinned],
      ["Packet-ins", `${rate(cluster.rates.get(it.dpid)) || 0}/s`],
      ["Hosts", hosts.map((host) => `${host.addresses[0] ?? host.mac} (port ${host.port})`).join(", ")],
    ];
    const shown = facts.filter(([, value]) => value !== null && value !== "");
    // Text that somebody has selected stays selected.
    const text = shown.map(([name, value]) => `${name} ${value.textContent ?? value}`).join("\n");
    if (this.text === text) return;
    this.text = text;
    this.facts.replaceChildren(...shown.flatMap(([name, value]) => [html("dt", {}, name), html("dd", {}, value)]));
  }

  /** Asks the nodes; an answer that comes after somebody has chosen another switch is dropped. */
  async load() {
    const { dpid, key } = this;
    try {
      const [now, past] = await Promise.all([ask(`v1/switches/${dpid}`), ask(`v1/switches/${dpid}/history`)]);
      if (this.key !== key) return;
      const lacks = now.lacks.map((lack) => html("p", {}, `No ${lack.guarantee}: ${lack.consequence}`));
      this.seats.replaceChildren(tableOf(now.seats), ...lacks);
      this.changes.replaceChildren(...past.changes.reverse().map(changeOf));
    } catch (error) {
      if (this.key === key) this.seats.replaceChildren(html("p", { class: "error" }, error.message));
    }
  }
}

/** The keyboard scrolls only what can have the focus. */
const scrolls = { tabindex: 0, role: "group", "aria-label": "Story of the switch" };

function tableOf(seats) {
  const head = ["Node", "Role", "Gate", "Packet-ins", "For"].map((name) => html("th", { scope: "col" }, name));
  return html("table", {}, html("thead", {}, html("tr", {}, ...head)), html("tbody", {}, ...seats.map(seatOf)));
}

function seatOf({ node, session, error }) {
  const first = html("td", {}, badge(node));
  if (!session) return html("tr", {}, first, html("td", { colspan: 4, class: "error" }, error ?? "no session"));
  const texts = [session.role, session.gate, session.packet_ins.toLocaleString("en"), duration(session.connected_for_ms)];
  return html("tr", {}, first, ...texts.map((text) => html("td", {}, text)));
}

function changeOf(change) {
  const causes = {
    assigned: "assigned", migrated: "migrated", "rolled-back": "rolled back", "owner-died": "owner died",
    "owner-left": "owner left", "channel-lost": "connection lost",
  };
  const who = [change.actor, change.reason].filter(Boolean).join(": ");
  const from = change.from === null ? [] : [badge(change.from), " → "];
  return html("li", {},
    html("time", {}, time(change.at_ms)), html("span", {}, ...from, badge(change.to)),
    html("span", {}, causes[change.cause] ?? change.cause), html("span", { class: "why" }, who));
}

