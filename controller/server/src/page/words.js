// Numbers and times in words.

/** Returns a number per second, short: 0.4, 12, 3.1k. */
export function rate(value) {
  if (value === undefined) return "";
  if (value >= 9950) return `${Math.round(value / 1000)}k`;
  if (value >= 995) return `${(value / 1000).toFixed(1)}k`;
  return value > 0 && value < 9.95 ? value.toFixed(1) : String(Math.round(value));
}

export function duration(ms) {
  if (ms < 1) return `${Math.round(ms * 1000)} µs`;
  if (ms < 100) return `${ms.toFixed(1)} ms`;
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 90_000) return `${(ms / 1000).toFixed(1)} s`;
  if (ms < 5_400_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 129_600_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`;
}

/** Returns the time of day, with the date if that is not today. */
export function time(at_ms) {
  const at = new Date(at_ms);
  const clock = at.toLocaleTimeString("en-GB");
  return at.toDateString() === new Date().toDateString() ? clock : `${at.toLocaleDateString("en-CA")} ${clock}`;
}

export function count(number, one, many = `${one}s`) {
  return `${number.toLocaleString("en")} ${number === 1 ? one : many}`;
}

/** Returns a rate of bits: 800 bit/s, 1.2 Mbit/s. */
export function bits(perSecond) {
  const step = Math.min(3, Math.floor(Math.log10(Math.max(1, perSecond)) / 3));
  return `${rate(perSecond / 1000 ** step)} ${["", "k", "M", "G"][step]}bit/s`;
}

/** Returns the backlog of some loads together, and the longest wait: 1.2k waiting, 3.0 s. */
export function backlog(loads) {
  if (!loads.length) return "";
  const packets = loads.reduce((sum, load) => sum + load.backlog, 0);
  return `${packets < 10 ? packets : rate(packets)} waiting, ${duration(Math.max(...loads.map((load) => load.wait_ms)))}`;
}
