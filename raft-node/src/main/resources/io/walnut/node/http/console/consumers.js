// The consumer groups, with a row for each of their topics and logs, the worst first.

import {get, latestOnly} from './api.js';
import {$, figure, h, show} from './dom.js';
import {count, number, sentence, span, visible} from './format.js';
import {whyNoLogs} from './logs.js';

const LISTED = 100;
/** The thresholds of the alerts WalnutConsumerStuck and WalnutConsumerLagHigh. */
const STUCK_MS = 600_000;
const FAR_BEHIND_MS = 3_600_000;

const BADGE_EVERY_MS = 10_000;

const getCursors = latestOnly();
let badgeTime = 0;

/** Says in the menu how many groups need attention, whichever view is open. */
export async function refreshBadge(session) {
  if (whyNoLogs(session) || Date.now() - badgeTime < BADGE_EVERY_MS) return;
  badgeTime = Date.now();
  const {groups = []} = await get('groups', {limit: LISTED});
  const troubled = groups.filter(group => isStuck(group) || isFailing(group) || (isStopped(group) && group.lag + group.letters_to_replay > 0));
  const names = new Set(troubled.map(group => group.name));
  show($('consumer-badge'), names.size > 0 && `${names.size} in trouble`);
}

export async function refreshConsumers(session) {
  const reason = whyNoLogs(session);
  $('consumer-search').hidden = Boolean(reason);
  if (reason) showCursors([], reason);
  else await load();
}

async function load() {
  const contains = $('consumer-search').value.trim();
  const answer = await getCursors('groups', {contains, limit: LISTED});
  if (!answer) return;
  if (answer.error) return showCursors([], sentence(answer.message) + '.');
  showCursors(answer.groups, answer.stale ? `May be out of date: ${answer.stale}.`
    : answer.measured_ms === undefined ? 'This node has not measured the lag yet.'
    : !answer.complete ? 'Only the partitions that are furthest behind are counted. Open a topic to see the totals of its groups.'
    : answer.groups.length > 0 ? `Measured ${span(Date.now() - answer.measured_ms)} ago.`
    : contains ? 'No group or topic has that in its name.'
    : 'No groups yet. A group appears here when it commits an offset.');
}

function showCursors(cursors, note) {
  const counted = (meaning, matches) => figure(number(cursors.filter(matches).length), meaning);
  $('consumer-table').hidden = cursors.length === 0;
  show($('consumer-note'), note);
  show($('consumer-figures'), cursors.length > 0 && [
    counted('stuck', isStuck), counted('failing', isFailing), counted('stopped', isStopped), counted('behind', cursor => cursor.lag > 0 && isRunning(cursor)),
    counted('up to date', cursor => cursor.lag === 0 && isRunning(cursor))]);
  show($('consumer-rows'), cursors.toSorted((a, b) => isStuck(b) - isStuck(a) || isFailing(b) - isFailing(a) || b.lag_ms - a.lag_ms).map(row));
}

const isStuck = cursor => cursor.stalled_ms > STUCK_MS;
const isFailing = cursor => cursor.state === 'failing' && !isStuck(cursor);
const isStopped = cursor => ['stopped', 'paused'].includes(cursor.state) && !isStuck(cursor);
const isRunning = cursor => !isStuck(cursor) && !isFailing(cursor) && !isStopped(cursor);

const row = cursor => h('tr', {'data-key': `${cursor.topic} ${cursor.name}`},
  h('td', {}, h('a', {href: '#group/' + encodeURIComponent(cursor.name), class: 'data'}, visible(cursor.name)),
    ' ', h('b', {class: 'problem'}, troubles(cursor)), cursor.queue && jobs(cursor.queue)),
  h('td', {}, h('a', {href: '#logs/' + cursor.topic, class: 'data'}, visible(cursor.topic)),
    cursor.logs > 1 && [' ', h('span', {class: 'muted'}, count(cursor.logs, 'partition'))]),
  h('td', {}, number(cursor.lag)),
  duration(cursor.lag_ms, FAR_BEHIND_MS),
  duration(cursor.stalled_ms, STUCK_MS));

const troubles = cursor => [
  isStuck(cursor) && 'stuck',
  cursor.active === false && 'no live member',
  cursor.failures?.length > 0 && `fails at offset ${number(cursor.failures[0].offset)}`,
  cursor.letters_to_replay > 0 && count(cursor.letters_to_replay, 'dead letter'),
].filter(Boolean).join(', ');

const jobs = queue => h('div', {class: 'muted'},
  `Queue: ${number(queue.locked)} locked, ${count(queue.redeliveries, 'redelivery', 'redeliveries')}`,
  queue.paused && [' ', h('b', {class: 'problem'}, 'paused')],
  queue.dead_pending > 0 && [' ', h('b', {class: 'problem'}, `${number(queue.dead_pending)} not written yet`)]);

const duration = (ms, limit) => h('td', {class: ms > limit ? 'problem' : undefined}, ms > 0 ? span(ms) : '–');

let typing;
$('consumer-search').addEventListener('input', () => {
  clearTimeout(typing);
  typing = setTimeout(load, 150);
});
