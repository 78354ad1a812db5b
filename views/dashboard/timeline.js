// @ts-check
// timeline.js: the slider that selects a batch, and the chart of the whole log above it.
import {changed, count, draw, find, request, some, time, timeWithZone} from './parts.js';

const slider = find('at', HTMLInputElement);
const course = /** @type {Element} */ (document.getElementById('course'));

let following = true;
/** The selected batch; null while the page follows the log. */
export const selected = () => (following ? null : slider.value);
export const follow = () => { following = true; };

/** @type {{first: number, spans: {last: number, lacking: number, events: number, refused: number}[]}} */
let spansRead = {first: 0, spans: []};
export const load = async () => { spansRead = await request('dashboard/course'); };

/** @param {'events' | 'lacking'} key what is drawn above the rejected events */
const drawCourse = (key) => {
  const {first, spans} = spansRead;
  const last = spans.length ? spans[spans.length - 1].last : first, width = Math.max(1, last + 1 - first);
  const most = Math.max(0, ...spans.map((one) => one[key])), worst = Math.max(0, ...spans.map((one) => one.refused));
  const each = spans.length && spans[0].last > first ? some(spans[0].last + 1 - first, 'batch', 'batches') : 'batch';
  const range = (/** @type {number} */ top) => (top ? `(0 to ${count(top)})` : '(none)');
  let from = first;
  find('course-upper', HTMLElement).textContent = key === 'lacking' ? `Under-replicated chunks ${range(most)}` : `Events per ${each} ${range(most)}`;
  find('course-lower', HTMLElement).textContent = `Rejected events ${range(worst)}`;
  find('course-range', HTMLElement).textContent = `Batches ${count(first)} to ${count(last)}`;
  course.setAttribute('viewBox', `0 0 ${width} 100`);
  course.replaceChildren(...spans.flatMap((one) => {
    const at = {x: from - first, width: one.last + 1 - from}, tall = 75 * one[key] / (most || 1), no = one.refused ? 5 + 15 * one.refused / worst : 0;
    from = one.last + 1;
    return [draw('rect', {...at, y: 75 - tall, height: tall, class: 'lacking'}), draw('rect', {...at, y: 100 - no, height: no, class: 'refused'})];
  }));
};

/** @param {'events' | 'lacking' | undefined} key @param {import('./parts.js').Place | undefined} state */
export const show = (key, state) => {
  find('time', HTMLElement).hidden = !key || !state;
  if (!key || !state) return;
  drawCourse(key);
  slider.min = String(state.first);
  slider.max = String(state.newest);
  if (following) slider.value = String(state.newest);
  slider.setAttribute('aria-valuetext', `batch ${count(state.sequence)}, ${time(state.time_ms)}`);
  find('when', HTMLOutputElement).textContent = `${timeWithZone(state.time_ms)} · batch ${count(state.sequence)}` +
    (state.sequence === state.newest ? ', the latest' : `; the latest is ${count(state.newest)}`);
  find('now', HTMLButtonElement).setAttribute('aria-pressed', String(following));
};

/** @param {number} sequence */
const go = (sequence) => {
  slider.value = String(sequence);
  changed(slider);
};
slider.addEventListener('input', () => { following = slider.value === slider.max; });
find('back', HTMLButtonElement).addEventListener('click', () => go(Number(slider.value) - 1));
find('on', HTMLButtonElement).addEventListener('click', () => go(Number(slider.value) + 1));
find('now', HTMLButtonElement).addEventListener('click', () => go(Number(slider.max)));
