// The page of one consumer group: what is wrong with it, its members, partitions and dead letters, and the commands that change it.

import {get, latestOnly} from './api.js';
import {lagChart} from './charts.js';
import {$, card, figure, h, note, show, table} from './dom.js';
import {clock, count, field, number, sentence, span, visible} from './format.js';
import {whyNoLogs} from './logs.js';

/** The leader looks through all cursors for each answer. */
const EVERY_MS = 3000;
const LETTERS = 20;
const FAILURES = 5;
/** Of each dead-letter log, which other groups may share. */
const SEARCHED = 100;
const MOST_STEPS = 10;
const KINDS = {queue: 'Queue', worker: 'Workers', kafka: 'Kafka group', cursor: 'Cursor'};

const getGroup = latestOnly();
let shown = {};

export async function refreshGroup(session, encoded) {
  if (shown.encoded === encoded && Date.now() - shown.time < EVERY_MS) return;
  if (shown.encoded !== encoded) show($('group'));
  shown = {encoded, time: Date.now()};
  const reason = whyNoLogs(session);
  if (reason) return show($('group'), card('Group', null, note(reason)));
  const group = await getGroup('group', {name: decoded(encoded)});
  if (!group) return;
  if (group.error) return show($('group'), card('Group', null, note(visible(sentence(group.message)))));
  const letters = await newestLetters(group);
  if (shown.encoded !== encoded) return;
  show($('group'), summary(group), group.dead_letter_logs.length > 0 && deadLetters(group, letters), positions(group),
    group.member_count > 0 && members(group), commands(group));
}

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

const data = text => h('span', {class: 'data'}, visible(text));
const link = log => h('a', {href: '#logs/' + log, class: 'data'}, visible(log));
const header = (record, name) => record.headers?.find(each => each.name === 'walnut-dead-letter-' + name) ?? {};

/** Resolves to {records, problems}. */
async function newestLetters(group) {
  const [records, problems] = [[], []];
  for (const log of group.dead_letter_logs) {
    let start = {last: SEARCHED};
    for (let step = 0; step < MOST_STEPS && start; step++) {
      const page = await get('search', {log, ...start});
      if (page.error) problems.push(page.message);
      records.push(...(page.records ?? []).filter(record => header(record, 'group').value === group.name));
      start = !page.error && !page.at_end && {position: page.position};
    }
  }
  return {records: records.toSorted((a, b) => Date.parse(a.timestamp) - Date.parse(b.timestamp)).slice(-LETTERS).toReversed(), problems};
}

const place = ({log, offset, records}) =>
  `The worker fails in ${log} at ${records > 1 ? `one of the ${records} records from offset` : 'offset'} ${offset}`;

function problems(group) {
  const hasMembers = group.kind === 'worker' || group.kind === 'kafka';
  const oldest = Math.max(0, ...group.positions.map(position => position.lag_ms));
  return [
    hasMembers && group.alive_members === 0 && `No member is running${group.lag > 0 ? `, and the oldest record has waited for ${span(oldest)}` : ''}. Start the consumer.`,
    ...(group.failures ?? []).slice(0, FAILURES).map(failure => visible(`${place(failure)}: ${failure.error || 'you may not read the error'}`)),
    group.queue?.paused && 'The queue is paused.',
    group.letters_to_replay > 0 && `${count(group.letters_to_replay, 'dead letter has', 'dead letters have')} not been delivered again.`,
    group.queue?.retrying > 0 && `${count(group.queue.retrying, 'job has', 'jobs have')} failed, and will be tried again.`,
    group.queue?.dead_pending > 0 && `${count(group.queue.dead_pending, 'dead letter is', 'dead letters are')} not written yet.`,
  ].filter(Boolean);
}

const summary = group => h('section', {'class': 'card', 'data-key': 'summary'},
  h('div', {class: 'head'}, h('h2', {id: 'group-name'}, data(group.name)), h('p', {class: 'figures'},
    figure(number(group.lag), group.queue ? 'unfinished jobs' : 'unread records'),
    group.queue ? figure(number(group.queue.locked), 'locked') : group.kind !== 'cursor' && figure(number(group.alive_members), 'running'))),
  h('p', {class: 'muted'}, KINDS[group.kind], group.topics.map((topic, i) => [i === 0 ? ' of ' : ', ', link(topic)])),
  problems(group).map(problem => h('p', {class: 'verdict problem'}, problem)),
  group.lag_history.length > 1
    ? [h('p', {class: 'muted small'}, 'Lag over time'), lagChart(group.lag_history, Math.max(160, $('group').clientWidth - 42))]
    : h('p', {class: 'muted small'}, 'A chart appears here when the group has been behind for half a minute.'));

const deadLetters = (group, {records, problems}) => card('Dead letters', group.dead_letter_logs.map(link),
  problems.map(problem => h('p', {class: 'problem'}, visible(sentence(problem)))),
  records.length === 0 ? problems.length === 0 && h('p', {class: 'muted'}, `None among the newest ${SEARCHED} records.`) : table([
    ['Time', record => h('time', {title: record.timestamp}, clock(record.timestamp)), 'short wide'],
    ['Reason', record => h('span', {class: 'problem'}, field(header(record, 'error'), 'value'))],
    ['Value', record => field(record, 'value', 80)],
    ['From', record => [field(header(record, 'log'), 'value'), ' at ', field(header(record, 'offset'), 'value')], 'wide'],
    ['Attempts', record => field(header(record, 'attempts'), 'value'), 'number wide'],
  ], records));

const positions = group => card('Partitions',
  group.position_count > group.positions.length && `the ${group.positions.length} that are furthest behind, of ${number(group.position_count)}`,
  table([
    ['Log', position => link(position.log)],
    ['Member', position => data(position.member), 'wide'],
    ['Offset', position => number(position.offset), 'number wide'],
    ['Behind by', position => number(position.lag), 'number'],
    ['Oldest', position => position.lag > 0 ? span(position.lag_ms) : '–', 'number'],
  ], group.positions));

const members = group => card('Members', group.member_count > group.members.length && `${group.members.length} of ${number(group.member_count)}`,
  table([
    ['Member', member => data(member.id)],
    ['Client', member => data(member.client)],
    ['State', member => member.alive ? 'running' : h('b', {class: 'problem'}, 'lease expired'), 'number'],
  ], group.members));

/** Quotes a name for a shell. Kafka's clients may choose any text. */
const quoted = name => /^[\w./-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;

function commands(group) {
  const name = quoted(group.name);
  const verb = group.queue?.paused ? 'resume' : 'pause';
  return card('Commands', null, table([['To', ([purpose]) => purpose], ['Run', ([, command]) => h('code', {class: 'data'}, visible(command))]], [
    ...(group.letters_to_replay > 0 ? group.dead_letter_logs : []).map(log => ['deliver the dead letters again, once their cause is fixed', `walnut group redeliver ${name} ${quoted(log)}`]),
    ...(group.queue ? group.topics.slice(0, 3) : []).map(topic => [`${verb} the queue`, `walnut queue ${verb} ${quoted(topic)} ${name}`]),
    ['see what a move to an hour ago would do; without --dry-run, it moves a stopped group', `walnut group seek ${name} 1h --dry-run`],
  ]));
}
