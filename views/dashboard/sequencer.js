// @ts-check
// sequencer.js: the explorer's pages of the committee and of the DA layers.
import {count, span} from './parts.js';
import {badge, beside, card, facts, foreign, grid, heading, namedLink, pager, short, tiles, when, whole} from './widgets.js';
/** @typedef {import('./widgets.js').Page} Page */

/** @type {[string, string][]} */
const committeeStates = [['Pending', 'warn'], ['Active', 'good'], ['In hand-off', 'warn'], ['Replaced', '']];
const methods = ['The genesis', 'A decision', 'Rotation', 'Takeover'];
const ceremonyStates = ['None', 'Called', 'Packages', 'Shares', 'Objections', 'Done', 'Failed'];
/** @type {[string, string][]} */
const activationStates = [['Ended', 'good'], ['Active', 'bad'], ['Reconciling', 'warn'], ['Reconciled', 'warn']];

/** @param {any} entry */
const committeeCard = ({committee: c, members}) => card('Epoch ' + count(Number(c.epoch)), null,
  facts([['State', badge(...committeeStates[c.state])], ['Chosen by', methods[c.method]], ['Threshold', `${count(c.threshold)} of ${count(members.length)}`],
    ['Start (UTC)', when(c.epoch_start)], ['Group key', whole(c.group_public)]]),
  grid(['Member', 'Validator', '#Share'], members.map((/** @type {any} */ m) => [short(m.id), namedLink('validator', m.validator), count(m.share_index)]), 'No members are recorded.'));

/** @type {Page} */
export const committee = async (visit) => {
  const {sequencer, epoch, ceremony, list, next} = await visit.get('committee', {cursor: visit.query.get('cursor')});
  return {title: 'Committee', parts: [heading('Committee'),
    tiles([['Epoch', count(epoch)], ['Key generation', ceremonyStates[ceremony?.state ?? 0], ceremony ? 'for epoch ' + count(Number(ceremony.epoch)) : null]]),
    card('Sequencer', list.length ? 'The key that signs batches.' : 'One coordinator signs the batches; the log records no committee.',
      facts([['Key', whole(sequencer)]]), pager(visit, next)), ...list.map(committeeCard)]};
};

/** @param {any[]} members @param {string} empty */
const memberGrid = (members, empty) => grid(['Member'], members.map((m) => [namedLink('validator', m.validator)]), empty);

/** @type {Page} */
export const fallback = async (visit) => {
  const data = await visit.get('fallback', {cursor: visit.query.get('cursor')});
  const rows = data.list.map((/** @type {any} */ a) => [when(a.activated_ms), a.layer === 1 ? 'Quorum' : 'Emergency store', badge(...activationStates[a.state]),
    foreign(a.reason), count(Number(a.last_height)), count(Number(a.state ? a.reconciled_cnt : a.blobs_reconciled))]);
  return {title: 'DA layers', parts: [heading('DA layers'),
    tiles([['Celestia height', data.origin_height === null ? '–' : count(data.origin_height), 'that the latest batch names'],
      ['Outages', data.outage_ms ? span(data.outage_ms) : 'None', 'time without batches']]),
    beside(card('Validator quorum', data.quorum.length ? `Its threshold is ${count(data.quorum_pct)} %.` : null, memberGrid(data.quorum, 'There is no quorum.')),
      card('Emergency store', null, memberGrid(data.emergency, 'There is no emergency store.'))),
    card('Fallback activations', 'Latest first.', grid(['Start (UTC)', 'Layer', 'State', 'Reason', '#Last Celestia height', '#Batches reconciled'], rows,
      'No fallback layer has been activated.'), pager(visit, data.next))]};
};
