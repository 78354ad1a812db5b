// @ts-check
// charts.js: charts over time, each with a title, axes, a unit and a legend.  Values are BigInts; only positions are floating point.
import {count, draw, exact, make, size, span, time, tokens} from './parts.js';
import {usd} from './widgets.js';
/**
 * @typedef {{step_ms: number, points: Record<string, any>[]}} Series
 * @typedef {{name: string, steps: bigint[], tick: (value: bigint) => string, text: (value: bigint) => string}} Unit
 * steps: the factors that lead from one round tick distance to the next, repeated
 * @typedef {{title: string, unit: Unit, lines: [string, string][], bars?: boolean, gaps?: boolean}} Chart lines: the key and the name of each
 */

const TICKS = 4n, decimal = [20n, 25n, 20n];

/** @param {bigint} value */
const compact = (value) => new Intl.NumberFormat('en', {notation: 'compact', maximumFractionDigits: 2}).format(value);
/** @param {string} name @returns {Unit} */
const counted = (name) => ({name, steps: decimal, tick: compact, text: (value) => count(Number(value))});
/** @type {Unit} */
const bytes = {name: 'bytes', steps: [20n], tick: (value) => size(Number(value)), text: (value) => size(Number(value))};
/** @type {Unit} */
const nusa = {name: 'NUSA', steps: decimal, text: (value) => tokens(String(value)),
  tick: (value) => (value % 100000000n ? exact(String(value)).replace(' NUSA', '') : compact(value / 100000000n))};
/** @type {Unit} */
const dollars = {name: 'USD for 1 NUSA', steps: decimal, tick: usd, text: usd};

/** The smallest round distance between ticks that needs at most TICKS of them. @param {bigint} most @param {Unit} unit */
const tickStep = (most, unit) => {
  let step = 1n;
  for (let i = 0; step * TICKS < most; i++) step = step * unit.steps[i % unit.steps.length] / 10n;
  return step;
};

/** @param {number} ms @param {number} period */
const timeTick = (ms, period) => time(ms).slice(...(period > 8 * 86400000 ? [0, 10] : period > 86400000 ? [5, 16] : period > 1800000 ? [11, 16] : [11, 19]));

/** @param {Chart} chart @param {bigint[]} values @param {bigint} top @param {number} line */
const shape = (chart, values, top, line) => {
  const y = (/** @type {bigint} */ value) => 100 - Number(value * 10000n / top) / 100;
  const d = values.map((value, i) => {
    if (chart.bars) return value ? `M${i + 0.1} 100V${Math.min(99, y(value))}h0.8V100z` : '';
    if (chart.gaps && !value) return '';
    return (!i || (chart.gaps && !values[i - 1]) ? `M${i} ` : 'V') + y(value) + 'h1';
  }).join('');
  return draw('path', {d, class: `${chart.bars ? 'bars' : 'line'} series${line}`});
};

/** The legend shows the newest values, or those under the pointer. @param {Chart} chart @param {Series} series */
const render = (chart, {points}) => {
  const values = chart.lines.map(([key]) => points.map((point) => BigInt(point[key])));
  const most = values.flat().reduce((a, b) => (a > b ? a : b), 1n), step = tickStep(most, chart.unit), ticks = Number((most + step - 1n) / step);
  const first = points[0].time_ms, last = points[points.length - 1].time_ms, legend = make('ul', {class: 'legend'});
  const cursor = draw('path', {class: 'cursor'});
  const point = (/** @type {number} */ at) => legend.replaceChildren(...chart.lines.map(([, name], i) => make('li', {}, make('i', {class: 'series' + i}),
    name + ' ', make('b', {}, chart.gaps && !values[i][at] ? 'none' : chart.unit.text(values[i][at])))), make('li', {class: 'at'}, 'at ' + time(points[at].time_ms)));
  const range = `${chart.title} from ${time(first)} to ${time(last)} UTC; the highest value is ${chart.unit.text(most)}`;
  const plot = draw('svg', {viewBox: `0 0 ${points.length} 100`, preserveAspectRatio: 'none', role: 'img', 'aria-label': range},
    draw('path', {class: 'rule', d: Array.from({length: ticks + 1}, (_, i) => `M0 ${100 * i / ticks}H${points.length}`).join('')}),
    ...values.map((line, i) => shape(chart, line, step * BigInt(ticks), i)), cursor);
  plot.addEventListener('pointermove', (e) => {
    const box = plot.getBoundingClientRect(), at = Math.max(0, Math.min(points.length - 1, Math.floor((e.clientX - box.left) / box.width * points.length)));
    cursor.setAttribute('d', `M${at + 0.5} 0V100`);
    point(at);
  });
  plot.addEventListener('pointerleave', () => { cursor.removeAttribute('d'); point(points.length - 1); });
  point(points.length - 1);
  return make('figure', {class: 'card chart'}, make('figcaption', {}, make('h2', {}, chart.title), make('small', {}, chart.unit.name)),
    make('div', {class: 'plot'}, make('div', {class: 'y', 'aria-hidden': 'true'}, ...Array.from({length: ticks + 1}, (_, i) => make('span', {}, chart.unit.tick(step * BigInt(i))))),
      plot, make('div', {class: 'x', 'aria-hidden': 'true'}, ...[first, (first + last) / 2, last].map((ms) => make('span', {}, timeTick(ms, last - first)))),
      make('div', {class: 'x-title', 'aria-hidden': 'true'}, 'Time (UTC)')), legend);
};

/** @type {Record<string, (series: Series) => Chart>} */
const charts = {
  events: (series) => ({title: 'Events', unit: counted('per ' + (series.step_ms === 1000 ? 'second' : span(series.step_ms))), bars: true, lines: [['events', 'All'], ['rejected', 'Rejected']]}),
  stored: () => ({title: 'Stored data', unit: bytes, lines: [['stored', 'All replicas']]}),
  nodes: () => ({title: 'Storage nodes', unit: counted('nodes, by status in the log'), lines: [['nodes_active', 'Active'], ['nodes_quarantined', 'Quarantined']]}),
  supply: () => ({title: 'Token supply', unit: nusa, lines: [['issued', 'Issued'], ['bonded', 'Staked or delegated']]}),
  treasury: () => ({title: 'Treasury', unit: nusa, lines: [['treasury', 'Balance']]}),
  price: () => ({title: 'Token price', unit: dollars, gaps: true, lines: [['price', 'Median of the validators']]}),
};

/** @type {[string, number | null][]} */
const periods = [['1 hour', 3600000], ['1 day', 86400000], ['30 days', 30 * 86400000], ['All', null]];

/** The named charts, below a choice of the period.  There is no chart of a price that was never reported.
 * @param {import('./widgets.js').Visit} visit @param {string[]} names */
export const chartsOf = async (visit, names) => {
  /** @type {Series | null} */
  const series = await visit.latest('charts', {q: visit.query.get('period')});
  if (!series) return [];
  const choices = periods.map(([name, ms]) => make('a', {href: (location.hash.split('?')[0] || '#/') + (ms ? '?period=' + ms : ''),
    'aria-current': String(visit.query.get('period') === (ms && String(ms)))}, name));
  const shown = names.filter((name) => series.points.length && (name !== 'price' || series.points.some((point) => point.price !== '0')));
  return [make('nav', {class: 'periods', 'aria-label': 'Period of the charts'}, ...choices),
    make('div', {class: 'charts'}, ...shown.map((name) => render(charts[name](series), series)))];
};
