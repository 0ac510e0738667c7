// The badge of a node: a colour that colour-blind people can tell from the others, and always the node's number.

import { html, say, set } from "./dom.js";

const COLOURS = 8;
let colours = new Map();

/** Gives each node a colour, and its own for as long as possible. More than eight nodes share colours. */
export function colour(ids) {
  colours = new Map();
  const taken = new Set();
  for (const id of [...ids].sort((a, b) => a - b)) {
    let wanted = (id - 1) % COLOURS;
    while (taken.has(wanted) && taken.size < COLOURS) wanted = (wanted + 1) % COLOURS;
    taken.add(wanted);
    colours.set(id, wanted);
  }
}

/** Returns the class with the colour of a node; `null` is nobody. */
export function classOf(id) {
  return colours.has(id) ? `c${colours.get(id)}` : "nobody";
}

export function badge(id) {
  return update(html("span"), id);
}

/** Has a badge show another node. */
export function update(element, id) {
  set(element, "class", `badge ${classOf(id)}`);
  const name = id === null ? "no owner" : `node ${id}`;
  set(element, "role", "img");
  set(element, "aria-label", name);
  set(element, "title", name);
  say(element, id ?? "–");
  return element;
}
