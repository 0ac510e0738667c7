// The map of a located network: the section `apps.map`, with a label, degrees and nodes for each switch.

/** Returns the entries of a section that have a place, by the switch's name or datapath id. */
export function sitesOf(section) {
  const entries = Object.entries(JSON.parse(section ?? "null") ?? {});
  return new Map(entries.filter(([, it]) => Number.isFinite(it?.latitude) && Number.isFinite(it?.longitude)));
}

/** Answers like layout.js, for pairs of an id and its site. Switches without a site stand in rows below the map. */
export function project(switches) {
  const sites = switches.map(([, it]) => it).filter(Boolean);
  const sum = (of, key) => sites.reduce((all, it) => all + of(it[key] * RADIANS), 0);
  const [east, north] = ["longitude", "latitude"].map((key) => Math.atan2(sum(Math.sin, key), sum(Math.cos, key)));
  // Longitudes count from the middle, so the date line does not cut a network.
  const flat = (it) => [((it.longitude - east / RADIANS + 900) % 360) * Math.cos(north), -it.latitude];
  const ends = (of) => [0, 1].map((axis) => of(...sites.map((it) => flat(it)[axis])));
  const [low, high] = [ends(Math.min), ends(Math.max)];
  const side = Math.ceil(3 * Math.sqrt(switches.length));
  const scale = side / (Math.max(high[0] - low[0], high[1] - low[1]) || 1);
  const taken = new Set();
  let below = 0;
  const places = switches.map(([id, site]) => {
    if (!site) return [id, 1 + (below % side), 2 + (high[1] - low[1]) * scale + Math.floor(below++ / side)];
    let [x, y] = flat(site).map((it, axis) => 1 + (it - low[axis]) * scale);
    // Switches of one city stand side by side.
    const cell = () => [x, y].map((it) => Math.round(it / APART)).join();
    while (taken.has(cell())) x += APART;
    taken.add(cell());
    return [id, x, y];
  });
  const [width, height] = [1, 2].map((axis) => 1 + Math.max(...places.map((it) => it[axis])));
  return { places, width, height };
}

const RADIANS = Math.PI / 180;
const APART = 0.4;
