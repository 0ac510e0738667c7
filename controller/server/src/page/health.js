// The verdict on the cluster, what is wrong, and whether the page still hears of anything.

import { html, list, say, set } from "./dom.js";
import { count, time } from "./words.js";

/** So many problems of one kind share a line. */
const GROUP_FROM = 3;
const keyOf = (row) => `${row.kind} ${row.text}`;
const part = (id) => document.getElementById(id);

export function drawHealth(cluster) {
  const { status } = cluster;
  if (!status) return;
  const verdict = part("verdict");
  say(verdict, status.verdict);
  set(verdict, "class", status.verdict);
  const isLost = document.body.classList.contains("is-lost");
  document.title = `${isLost ? "no connection" : status.verdict} – Baton`;
  const running = [...cluster.migrations.values()].filter((it) => !it.outcome).length;
  const hosts = [...cluster.hosts.values()].reduce((sum, there) => sum + there.length, 0);
  const counts = [
    count(cluster.switches.size, "switch", "switches"),
    count(hosts, "host"),
    status.quorum ? status.tolerance && `survives ${count(status.tolerance.failures, "more failure")}` : "no majority",
    status.orphans.length && `${status.orphans.length} without an owner`,
    status.unreachable.length && `${status.unreachable.length} unreachable`,
    `balancer ${status.balancer ? "on" : "off"}`,
    running && `${count(running, "migration")} running`,
  ];
  list(part("counts"), counts.filter(Boolean), (text) => text.replace(/[\d,]+/, ""), () => html("li"), say);
  drawProblems(status);
}

function drawProblems(status) {
  const { conditions } = status;
  const rows = conditions.map(({ kind, severity, what, next }) => {
    // The time of an alarm is only in its own record.
    const alarm = status.alarms.find((alarm) => `${alarm.subject}: ${alarm.text}`.startsWith(what));
    return { ...alarm, kind, isNote: severity === "warning", text: next ? `${what}; next: ${next}` : what };
  });
  const notes = status.notes.filter((note) => !conditions.some(({ what }) => note.startsWith(what)));
  rows.push(...notes.map((text) => ({ kind: "note", isNote: true, text })));
  part("problems").hidden = !rows.length;
  const kinds = new Map();
  for (const row of rows) (kinds.get(row.kind) ?? kinds.set(row.kind, []).get(row.kind)).push(row);
  const groups = [...kinds.values()].flatMap((all) => (all.length < GROUP_FROM ? all : [{ kind: all[0].kind, text: "", all }]));
  list(part("problems").firstElementChild, groups, keyOf, (row) => (row.all ? groupOf() : rowOf(row)), drawGroup);
}

function groupOf() {
  const summary = html("summary", {}, html("span", { class: "kind" }), html("span"));
  return html("li", {}, html("details", {}, summary, html("ul")));
}

function drawGroup(element, { kind, all }) {
  if (!all) return;
  const [name, first] = element.querySelector("summary").children;
  say(name, `${all.length} × ${kind}`);
  say(first, ` such as ${all[0].text}`);
  list(element.querySelector("ul"), all, keyOf, rowOf, () => {});
}

function rowOf(row) {
  const since = row.at_ms ? `since ${time(row.at_ms)}, node ${row.node}` : "";
  const kind = html("span", { class: "kind" }, row.kind);
  return html("li", { class: row.isNote ? "note" : null }, kind, html("span", {}, row.text), html("time", {}, since));
}

/** Says that the page has lost its node since `lostAt`, or has it if that is null. */
export function drawLost(lostAt, why) {
  const isLost = lostAt !== null;
  document.body.classList.toggle("is-lost", isLost);
  say(part("connection"), isLost ? "no connection" : "live");
  part("lost").hidden = !isLost;
  const reason = why ? `: ${why.replace(/\.$/, "")}` : "";
  const text = `No connection to the node since ${time(lostAt)}${reason}. What you see may be old. The page keeps trying.`;
  say(part("lost"), isLost ? text : "");
}
