// The picture of the network: switches in the colours of their owners, links and hosts.

import { list, say, set, svg } from "./dom.js";
import { classOf } from "./owner.js";
import { nameOf } from "./cluster.js";
import { project, sitesOf } from "./map.js";
import { View } from "./view.js";
import { bits } from "./words.js";

export class Picture {
  /** `choose` is told which switch somebody clicks. */
  constructor(section, choose) {
    this.section = section;
    this.svg = section.querySelector("svg");
    this.cables = svg("g", { class: "links" });
    this.marks = svg("g", { class: "switches" });
    this.view = new View(section, this.svg, svg("g", {}, this.cables, this.marks));
    this.places = new Map();
    this.sites = new Map();
    this.drawn = { switches: "", links: new Set() };
    this.worker = new Worker(new URL("layout.js", import.meta.url), { type: "module" });
    this.worker.onmessage = ({ data }) => this.isMap || this.arranged(data);
    this.svg.addEventListener("click", (event) => {
      const mark = event.target.closest("[data-dpid]");
      if (mark && !this.view.hasMoved) choose(mark.dataset.dpid);
    });
  }

  /** Takes the section with the places of switches, if the cluster has one. */
  locate(section) {
    if (section === this.map) return;
    this.map = section;
    this.sites = sitesOf(section);
    this.drawn.switches = "";
  }

  siteOf(dpid) {
    return this.sites.get(dpid) ?? this.sites.get(this.cluster.switchName(dpid)) ?? this.sites.get(this.cluster.switches.get(dpid).name);
  }

  draw(cluster, shown) {
    this.cluster = cluster;
    this.shown = shown;
    if (this.links !== cluster.links) {
      this.links = cluster.links;
      this.joined = cablesOf([...cluster.links, ...cluster.downLinks.map((link) => ({ ...link, isDown: true }))]);
      this.neighbours = neighboursOf(this.joined);
    }
    set(this.section, "class", cluster.switches.size ? null : "is-empty");
    set(this.svg, "aria-label", `Topology: ${cluster.switches.size} switches. The list of switches says the same.`);
    this.arrange();
    this.drawLinks();
    const placed = [...cluster.switches.values()].filter((it) => this.places.has(it.dpid));
    list(this.marks, placed, (it) => it.dpid, markOf, (mark, it) => this.update(mark, it));
  }

  /** Places the switches anew if there are others, or new links. A link that is lost moves nothing. */
  arrange() {
    const ids = [...this.cluster.switches.keys()].sort();
    const links = [...this.joined.keys()];
    const isSame = ids.join() === this.drawn.switches && links.every((key) => this.drawn.links.has(key));
    if (isSame || !ids.length) return;
    this.drawn = { switches: ids.join(), links: new Set([...this.drawn.links, ...links]) };
    this.isMap = ids.some((id) => this.siteOf(id));
    if (this.isMap) return this.arranged(project(ids.map((id) => [id, this.siteOf(id)])));
    const pairs = [...this.drawn.links].map((key) => key.split(" "));
    this.worker.postMessage({ ids, links: pairs, aspect: this.view.aspect() });
  }

  arranged({ places, width, height }) {
    this.places = new Map(places.map(([dpid, x, y]) => [dpid, [x * UNIT, y * UNIT]]));
    this.view.show(width * UNIT, height * UNIT);
    this.draw(this.cluster, this.shown);
  }

  drawLinks() {
    const cables = [...this.joined.values()];
    const placed = cables.filter((it) => this.places.has(it.from) && this.places.has(it.to));
    list(this.cables, placed, (it) => `${it.from} ${it.to}`, () => svg("line", {}, svg("title")), (line, it) => {
      const [from, to] = [this.places.get(it.from), this.places.get(it.to)];
      set(line, "x1", from[0]);
      set(line, "y1", from[1]);
      set(line, "x2", to[0]);
      set(line, "y2", to[1]);
      set(line, "class", it.isDown ? "down" : it.bridged ? "bridged" : it.ports.length > 1 ? "several" : null);
      const traffic = this.cluster.traffic.of(it.from, it.own);
      // The width grows with each tenfold of the traffic, from that of discovery alone.
      const level = Math.max(0, Math.min(MAX_LEVEL, Math.floor(Math.log10((traffic ?? 0) / IDLE_BITS)) + 1));
      set(line, "data-traffic", level || null);
      const notes = [it.bridged && "through other bridges", traffic !== undefined && bits(traffic)];
      say(line.firstChild, [...it.ports, ...notes.filter(Boolean)].join("\n"));
    });
  }

  update(mark, it) {
    const place = this.places.get(it.dpid);
    const { chosen, matches } = this.shown;
    const states = [
      [it.dpid === chosen, "chosen"],
      [this.isMap && this.places.size <= MAX_NAMED, "named"],
      [!matches(it), "dim"],
      [it.migration !== null, "moving"],
      [!it.connected.length, "unreachable"],
    ];
    const words = states.filter(([holds]) => holds).map(([, word]) => word);
    set(mark, "class", ["switch", classOf(it.owner), ...words].join(" "));
    set(mark, "transform", `translate(${place[0].toFixed(1)} ${place[1].toFixed(1)})`);
    say(mark.number, it.owner ?? "–");
    const { label, nodes } = this.siteOf(it.dpid) ?? {};
    say(mark.name, short(String(label || nameOf(it))));
    say(mark.nodes, nodes?.length ? `node ${nodes}` : "");
    say(mark.title, `${nameOf(it)}${label ? ` (${label})` : ""}: ${it.owner === null ? "no owner" : `node ${it.owner}`}`);
    this.drawHosts(mark, it.dpid, place);
  }

  /** Hosts are drawn on the side where the switch has no links. */
  drawHosts(mark, dpid, [x, y]) {
    const hosts = this.cluster.hosts.get(dpid) ?? [];
    const key = `${hosts.map((host) => host.mac + host.vlan + host.addresses).join()} ${x} ${y}`;
    if (mark.drawnHosts === key) return;
    mark.drawnHosts = key;
    const away = this.awayFromLinks(dpid, x, y);
    // The name is on the other side. On a map, it avoids a switch that lies just below.
    const isBelow = (it) => Math.abs(it[0] - x) < UNIT && it[1] > y && it[1] - y < UNIT;
    const isAbove = this.isMap ? [...this.places.values()].some(isBelow) : hosts.length && Math.sin(away) > 0.3;
    set(mark.name, "y", isAbove ? -15 : 22);
    set(mark.nodes, "y", isAbove ? -27 : 34);
    const shown = hosts.length > FAN ? [null] : hosts;
    const spread = Math.min(0.6, 2.4 / shown.length);
    mark.hosts.replaceChildren(...shown.map((host, index) => {
      const angle = away + (index - (shown.length - 1) / 2) * spread;
      return hostAt(26 * Math.cos(angle), 26 * Math.sin(angle), host, hosts.length);
    }));
  }

  awayFromLinks(dpid, x, y) {
    const towards = [0, 0];
    for (const other of this.neighbours.get(dpid) ?? []) {
      const there = this.places.get(other);
      if (!there) continue;
      const length = Math.hypot(there[0] - x, there[1] - y) || 1;
      towards[0] += (there[0] - x) / length;
      towards[1] += (there[1] - y) / length;
    }
    return Math.hypot(...towards) < 0.2 ? -Math.PI / 4 : Math.atan2(-towards[1], -towards[0]);
  }
}

function markOf(it) {
  const mark = svg("g", { "data-dpid": it.dpid });
  mark.title = svg("title");
  mark.hosts = svg("g", { class: "hosts" });
  mark.number = svg("text", { class: "number", y: 4 });
  mark.name = svg("text", { class: "name", y: 22 });
  mark.nodes = svg("text", { class: "site" });
  const box = svg("rect", { x: -11, y: -11, width: 22, height: 22, rx: 4 });
  mark.append(svg("g", { class: "mark" }, mark.title, mark.hosts, box, mark.number, mark.name, mark.nodes));
  return mark;
}

/** Returns the mark of a host, or of many at once if `host` is null. */
function hostAt(x, y, host, count) {
  const title = host ? [host.addresses.join(", "), host.mac, `port ${host.port}`].filter(Boolean).join(", ") : `${count} hosts`;
  return svg("g", {},
    svg("title", {}, title),
    svg("line", { x1: x * 0.4, y1: y * 0.4, x2: x, y2: y }),
    svg("circle", { cx: x, cy: y, r: host ? 3 : 8 }),
    host ? null : svg("text", { x, y: y + 3 }, String(count)));
}

/** Returns links by their two switches, whatever their direction. */
function cablesOf(links) {
  const cables = new Map();
  for (const link of links) {
    const isForward = link.from < link.to;
    const [from, to] = isForward ? [link.from, link.to] : [link.to, link.from];
    const ports = isForward ? [link.from_port, link.to_port] : [link.to_port, link.from_port];
    const cable = cables.get(`${from} ${to}`) ?? { from, to, bridged: link.bridged, ports: [], own: [] };
    const text = `port ${ports[0]} to port ${ports[1]}${link.isDown ? ": down" : ""}`;
    cable.isDown ||= link.isDown;
    if (!cable.ports.includes(text)) {
      cable.ports.push(text);
      cable.own.push(ports[0]);
    }
    cables.set(`${from} ${to}`, cable);
  }
  return cables;
}

function neighboursOf(cables) {
  const neighbours = new Map();
  const join = (from, to) => neighbours.set(from, [...(neighbours.get(from) ?? []), to]);
  for (const { from, to } of cables.values()) {
    join(from, to);
    join(to, from);
  }
  return neighbours;
}

function short(name) {
  return name.length > 12 ? `${name.slice(0, 11)}…` : name;
}

/** Distance between neighbours, in the units of the picture. */
const UNIT = 72;
/** A map with more switches than these shows names only when it is zoomed. */
const MAX_NAMED = 25;
/** More hosts than these are one mark with their number. */
const FAN = 8;
/** Less traffic than this, in bits a second, does not show. */
const IDLE_BITS = 10_000;
const MAX_LEVEL = 5;
