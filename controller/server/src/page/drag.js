// Drags a switch to a node, with a mouse or a pen. A finger scrolls; the button "Move…" does the same.

import { html } from "./dom.js";

/** Has every element with a datapath id in `section` be dragged. `dropped` is told the switch and the node. */
export function dragSwitches(section, dropped) {
  section.addEventListener("pointerdown", (event) => {
    const dpid = event.target.closest?.("[data-dpid]")?.dataset.dpid;
    if (!dpid || event.button !== 0 || event.pointerType === "touch") return;
    // The picture stays where it is.
    event.preventDefault();
    new Drag(event, dpid, dropped);
  }, { capture: true });
}

class Drag {
  constructor(event, dpid, dropped) {
    this.begin = event;
    this.dpid = dpid;
    this.dropped = dropped;
    this.over = null;
    this.end = new AbortController();
    addEventListener("pointermove", (now) => this.move(now), this.end);
    addEventListener("pointerup", () => this.finish(true), this.end);
    addEventListener("pointercancel", () => this.finish(false), this.end);
    addEventListener("keydown", (key) => key.key === "Escape" && this.finish(false), this.end);
  }

  move(now) {
    if (!this.ghost && Math.hypot(now.clientX - this.begin.clientX, now.clientY - this.begin.clientY) < 5) return;
    this.ghost ??= this.lift();
    this.ghost.style.transform = `translate(${now.clientX + 10}px, ${now.clientY + 10}px)`;
    const over = document.elementFromPoint(now.clientX, now.clientY)?.closest("[data-node]") ?? null;
    if (over === this.over) return;
    this.over?.classList.remove("target");
    over?.classList.add("target");
    this.over = over;
  }

  lift() {
    const name = document.querySelector(`#switch-${this.dpid} .name`)?.textContent ?? this.dpid;
    const ghost = html("div", { class: "ghost" }, name);
    document.body.append(ghost);
    document.body.classList.add("dragging");
    return ghost;
  }

  finish(isDropped) {
    this.end.abort();
    this.ghost?.remove();
    this.over?.classList.remove("target");
    document.body.classList.remove("dragging");
    if (isDropped && this.over) this.dropped(this.dpid, Number(this.over.dataset.node));
  }
}
