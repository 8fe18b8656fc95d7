// The cursors and Kafka groups of all logs, the worst first.

import {latestOnly} from './api.js';
import {$, figure, h, show} from './dom.js';
import {number, sentence, span, visible} from './format.js';
import {whyNoLogs} from './logs.js';

const LISTED = 100;
/** The thresholds of the alerts WalnutConsumerStuck and WalnutConsumerLagHigh. */
const STUCK_MS = 600_000;
const FAR_BEHIND_MS = 3_600_000;

const getCursors = latestOnly();

export async function refreshConsumers(session) {
  const reason = whyNoLogs(session);
  $('consumer-search').hidden = Boolean(reason);
  if (reason) showCursors([], reason);
  else await load();
}

async function load() {
  const contains = $('consumer-search').value.trim();
  const answer = await getCursors('cursors', {contains, limit: LISTED});
  if (!answer) return;
  if (answer.error) return showCursors([], sentence(answer.message) + '.');
  showCursors(answer.cursors, answer.stale ? `May be out of date: ${answer.stale}.`
    : answer.measured_ms === undefined ? 'This node has not measured the lag yet.'
    : !answer.complete ? 'Only the cursors that are furthest behind are listed. Open a log to see its other cursors.'
    : answer.cursors.length > 0 ? `Measured ${span(Date.now() - answer.measured_ms)} ago.`
    : contains ? 'No cursor or log has that in its name.'
    : 'No cursors yet. A consumer or a Kafka group appears here when it commits an offset.');
}

function showCursors(cursors, note) {
  const counted = (meaning, matches) => figure(number(cursors.filter(matches).length), meaning);
  $('consumer-table').hidden = cursors.length === 0;
  show($('consumer-note'), note);
  show($('consumer-figures'), cursors.length > 0 && [
    counted('stuck', isStuck), counted('behind', cursor => cursor.lag > 0 && !isStuck(cursor)), counted('up to date', cursor => cursor.lag === 0)]);
  show($('consumer-rows'), cursors.toSorted((a, b) => isStuck(b) - isStuck(a) || b.lag_ms - a.lag_ms).map(row));
}

const isStuck = cursor => cursor.stalled_ms > STUCK_MS;

const row = cursor => h('tr', {'data-key': `${cursor.log} ${cursor.name}`},
  h('td', {}, h('span', {class: 'data'}, visible(cursor.name)), isStuck(cursor) && [' ', h('b', {class: 'problem'}, 'stuck')]),
  h('td', {}, h('a', {href: '#logs/' + cursor.log, class: 'data'}, visible(cursor.log))),
  h('td', {}, number(cursor.lag)),
  duration(cursor.lag_ms, FAR_BEHIND_MS),
  duration(cursor.stalled_ms, STUCK_MS));

const duration = (ms, limit) => h('td', {class: ms > limit ? 'problem' : undefined}, ms > 0 ? span(ms) : '–');

let typing;
$('consumer-search').addEventListener('input', () => {
  clearTimeout(typing);
  typing = setTimeout(load, 150);
});
