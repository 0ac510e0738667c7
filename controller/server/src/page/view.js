// Which part of the picture is seen: fits all, until somebody zooms.

import { set } from "./dom.js";

export class View {
  constructor(section, picture, content) {
    this.svg = picture;
    this.content = content;
    this.svg.append(content);
    this.size = [1, 1];
    this.isFitted = true;
    /** Whether the last press was a movement and no click. */
    this.hasMoved = false;
    this.fit();
    new ResizeObserver(() => this.isFitted && this.fit()).observe(this.svg);
    this.svg.addEventListener("wheel", (event) => this.wheel(event), { passive: false });
    this.svg.addEventListener("pointerdown", (event) => this.press(event));
    section.querySelector(".zoom").addEventListener("click", ({ target }) => this.button(target.value));
  }

  aspect() {
    const { width, height } = this.svg.getBoundingClientRect();
    return Math.min(3, Math.max(0.4, width / Math.max(1, height)));
  }

  /** Shows a picture of this size. */
  show(width, height) {
    this.size = [width, height];
    this.fit();
  }

  fit() {
    const { width, height } = this.svg.getBoundingClientRect();
    this.isFitted = true;
    this.scale = Math.min(width / this.size[0], height / this.size[1], 2) || 1;
    this.x = (width - this.size[0] * this.scale) / 2;
    this.y = (height - this.size[1] * this.scale) / 2;
    this.apply();
  }

  /** Zooms, and has the point (x, y) of the screen stay where it is. */
  zoom(factor, x, y) {
    const scale = Math.min(8, Math.max(0.05, this.scale * factor));
    this.x = x - ((x - this.x) * scale) / this.scale;
    this.y = y - ((y - this.y) * scale) / this.scale;
    this.scale = scale;
    this.isFitted = false;
    this.apply();
  }

  apply() {
    set(this.content, "transform", `translate(${this.x} ${this.y}) scale(${this.scale})`);
    // Marks keep their size on the screen as long as there is room between them.
    this.content.style.setProperty("--mark", Math.min(1 / this.scale, 2.2));
    set(this.svg, "class", [
      this.scale < 0.62 && "no-names",
      this.scale < 0.75 && "no-hosts",
      !this.isFitted && "zoomed",
    ].filter(Boolean).join(" "));
  }

  button(what) {
    const { width, height } = this.svg.getBoundingClientRect();
    if (what === "fit") this.fit();
    if (what === "in") this.zoom(1.5, width / 2, height / 2);
    if (what === "out") this.zoom(1 / 1.5, width / 2, height / 2);
  }

  wheel(event) {
    event.preventDefault();
    const { left, top } = this.svg.getBoundingClientRect();
    this.zoom(Math.exp(-event.deltaY * 0.002), event.clientX - left, event.clientY - top);
  }

  /** Moves the picture with the pointer. */
  press(event) {
    this.hasMoved = false;
    // One finger scrolls the page while the picture shows all.
    if (event.defaultPrevented || event.button !== 0 || (event.pointerType === "touch" && this.isFitted)) return;
    let [x, y] = [event.clientX, event.clientY];
    const move = (now) => {
      if (!this.hasMoved && Math.hypot(now.clientX - x, now.clientY - y) < 4) return;
      this.hasMoved = true;
      this.isFitted = false;
      this.x += now.clientX - x;
      this.y += now.clientY - y;
      [x, y] = [now.clientX, now.clientY];
      this.apply();
    };
    const end = new AbortController();
    addEventListener("pointermove", move, end);
    for (const name of ["pointerup", "pointercancel"]) addEventListener(name, () => end.abort(), end);
  }
}
