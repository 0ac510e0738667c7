// What the page knows of the cluster: events of `/v1/watch`, and what only polls tell.

import { Traffic } from "./traffic.js";

export class Cluster {
  /** Index of the last entry of the log that this state has. */
  revision = 0;
  nodes = new Map();
  switches = new Map();
  migrations = new Map();
  /** The last answer of `/v1/status`. */
  status = null;
  /** The last answer of `/v1/incidents`. */
  incidents = { failovers: [], alarms: [] };
  /** The names of bridges by datapath id. Events do not have them. */
  bridges = new Map();
  links = [];
  downLinks = [];
  /** Hosts by datapath id. */
  hosts = new Map();
  /** Packet-ins a second by datapath id. */
  rates = new Map();
  /** The loads of the switches whose packet-ins wait, by datapath id. */
  waiting = new Map();
  /** The packet-ins a second of each node, at the last polls. */
  loads = [];
  traffic = new Traffic();
  counted = { at: 0, packets: new Map() };

  /** Takes an event of `/v1/watch`. */
  take(event) {
    if (event.is_present) {
      this.nodes.clear();
      this.switches.clear();
      // Another cluster, or an older state of this one, gives its migrations the same numbers.
      if (event.revision < this.revision) this.migrations.clear();
    }
    this.revision = event.revision;
    for (const node of event.nodes) this.nodes.set(node.id, node);
    for (const it of event.switches) this.switches.set(it.dpid, { ...it, bridge: this.bridges.get(it.dpid) });
    for (const id of event.gone_nodes) this.nodes.delete(id);
    for (const dpid of event.gone_switches) this.switches.delete(dpid);
    this.takeMigrations(event.migrations);
  }

  takeMigrations(records) {
    for (const record of records) {
      const known = this.migrations.get(record.id);
      // An answer to a question may be older than an event.
      if (!known || STATES.indexOf(record.state) >= STATES.indexOf(known.state)) this.migrations.set(record.id, record);
    }
    const old = [...this.migrations.values()].filter((it) => it.outcome).sort((a, b) => b.id - a.id);
    for (const record of old.slice(KEPT_MIGRATIONS)) this.migrations.delete(record.id);
  }

  /** Takes the names of bridges from a list of switches. A name that several bridges have tells nothing. */
  takeBridges(switches) {
    const uses = new Map();
    for (const { bridge } of switches) uses.set(bridge, (uses.get(bridge) ?? 0) + 1);
    for (const { dpid, bridge } of switches) {
      if (bridge) this.bridges.set(dpid, uses.get(bridge) === 1 ? bridge : null);
    }
    for (const it of this.switches.values()) it.bridge = this.bridges.get(it.dpid);
  }

  /** Returns the name of a switch, which may be forgotten by now. */
  switchName(dpid) {
    return nameOf(this.switches.get(dpid) ?? { dpid });
  }

  /** Returns the datapath id of the switch with this name or id, or null. */
  find(text) {
    if (text === null || this.switches.has(text)) return text;
    const all = [...this.switches.values()];
    return (all.find((it) => it.bridge === text) ?? all.find((it) => [it.name, nameOf(it)].includes(text)))?.dpid ?? null;
  }

  /** Returns the number of a node, and its name if it has one. */
  nodeName(id) {
    const name = this.details(id)?.name;
    return name ? `node ${id} (${name})` : `node ${id}`;
  }

  takeHosts(hosts) {
    this.hosts = new Map();
    for (const host of hosts) {
      const there = this.hosts.get(host.dpid);
      if (there) there.push(host);
      else this.hosts.set(host.dpid, [host]);
    }
  }

  /** Takes counters of packet-ins, and compares them with the last ones. */
  takeLoads(loads, now) {
    const packets = new Map(loads.map((load) => [`${load.node} ${load.dpid}`, load.packet_ins]));
    const seconds = (now - this.counted.at) / 1000;
    const byNode = new Map();
    this.rates = new Map();
    this.waiting = new Map(loads.filter((load) => load.wait_ms >= NOTABLE_WAIT_MS).map((load) => [load.dpid, load]));
    for (const load of loads) {
      const before = this.counted.packets.get(`${load.node} ${load.dpid}`);
      // A session that began anew counts from 0.
      if (before === undefined || load.packet_ins < before) continue;
      const rate = (load.packet_ins - before) / seconds;
      this.rates.set(load.dpid, (this.rates.get(load.dpid) ?? 0) + rate);
      byNode.set(load.node, (byNode.get(load.node) ?? 0) + rate);
    }
    if (this.counted.at) this.loads = [...this.loads.slice(1 - KEPT_LOADS), { at_ms: Date.now(), byNode }];
    this.counted = { at: now, packets };
  }

  /** Returns what `/v1/status` tells of a node beside its state. */
  details(id) {
    return this.status?.nodes.find((node) => node.id === id);
  }

  ownedBy(id) {
    return [...this.switches.values()].filter((it) => it.owner === id);
  }

  /** Returns milliseconds since a time by the clock of the cluster. */
  since(at_ms) {
    return Math.max(0, Date.now() + (this.clockAhead ?? 0) - at_ms);
  }

  takeStatus(status) {
    this.status = status;
    if (status.at_ms) this.clockAhead = status.at_ms - Date.now();
  }
}

/** Returns the name of a switch, or its datapath id without leading zeros. */
export function nameOf(it) {
  return it.bridge || it.name || it.dpid.replace(/^0+(?=.)/, "");
}

const STATES = ["open", "committed", "aborted", "done"];
const KEPT_MIGRATIONS = 100;
/** Shorter waits come and go at any load. */
const NOTABLE_WAIT_MS = 20;
const KEPT_LOADS = 150;
