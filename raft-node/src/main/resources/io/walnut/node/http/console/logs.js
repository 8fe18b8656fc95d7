// The list of logs and topics with its search, and the details and records of one of them.

import {latestOnly} from './api.js';
import {$, facts, h, show} from './dom.js';
import {compact, count, number, sentence, size, span, visible} from './format.js';
import {hasKey, recordRow} from './records.js';
import {isSearching, resetSearch, showNewest} from './search.js';

const LISTED = 50;
const ROWS = 25;

const getList = latestOnly();
const getDeleted = latestOnly();
const getDetails = latestOnly();
const getRecords = latestOnly();

let page = {after: undefined, next: undefined};
let ends = new Map();
/** The open log: {name, id, following, records, from, next}. Records are oldest first. */
let open = null;

const fresh = name => ({name, id: undefined, following: true, records: [], from: 0, next: 0});

export function whyNoLogs(session) {
  return !session.shows_logs
    ? ['This node does not show logs at its HTTP port. To show them and their records, set ', h('code', {}, 'http.console: all'), '.']
    : !session.may.logs && 'You have no permission on any log. An operator grants permissions in the access file.';
}

export async function refreshLogs(session, name) {
  const reason = whyNoLogs(session);
  $('logs-note').hidden = !reason;
  $('logs-panes').hidden = Boolean(reason);
  show($('logs-note'), reason);
  if (reason) return;
  if (name !== open?.name) choose(name);
  await Promise.all([refreshList(), refreshDeleted(), name && refreshLog()]);
}

function choose(name) {
  const isFirst = open === null;
  open = fresh(name);
  getDetails.cancel();
  getRecords.cancel();
  show($('log-name'), name ? visible(name) : 'No log chosen');
  show($('log-facts'));
  show($('log-note'), !name && 'Choose a log to see its offsets, its cursors and its newest records.');
  showRecords();
  resetSearch(name);
  $('tail').hidden = $('find').hidden = true;
  if (name && !isFirst) $('log-name').focus();
}

async function refreshList() {
  const answer = await getList('topics', {contains: $('search').value.trim(), after: page.after, limit: LISTED});
  if (!answer) return;
  if (answer.error) return show($('list-note'), sentence(answer.message) + '.');
  const grew = log => ends.has(log.id) && log.last_append !== ends.get(log.id);
  const item = log => h('li', {'data-key': log.name},
    h('a', {'href': '#logs/' + log.name, 'aria-current': log.name === open.name ? 'true' : undefined},
      h('span', {class: grew(log) ? 'name growing' : 'name'}, visible(log.name)), ' ',
      h('span', {class: 'muted', title: 'records'}, log.sealed && 'sealed · ', log.partitions > 0 && count(log.partitions, 'partition') + ' · ', compact(log.record_count))));
  const internal = answer.topics.filter(log => log.internal);
  show($('log-list'), answer.topics.filter(log => !log.internal).map(item), internal.length > 0 &&
    h('li', {'data-key': ' internal'}, h('details', {}, h('summary', {}, `Walnut's own logs (${internal.length})`), h('ul', {}, internal.map(item)))));
  ends = new Map(answer.topics.map(log => [log.id, log.last_append]));
  page.next = answer.next_after;
  $('more-logs').hidden = page.next === undefined;
  $('first-logs').hidden = page.after === undefined;
  show($('list-note'), answer.stale ? `May be out of date: ${answer.stale}.`
    : answer.topics.length > 0 ? ''
    : page.next !== undefined ? 'No match so far. The next page searches on.'
    : $('search').value ? 'No log has that in its name.'
    : ['No logs yet. Create one with ', h('code', {}, 'walnut log create NAME'), '.']);
}

async function refreshDeleted() {
  const answer = await getDeleted('deleted', {limit: LISTED});
  if (!answer || answer.error) return;
  const time = ms => new Date(ms).toLocaleString('en-GB');
  show($('deleted-logs'), answer.deleted.length > 0 && h('details', {},
    h('summary', {}, `Deleted (${answer.deleted.length}${answer.next_after_id ? ' or more' : ''})`),
    facts(answer.deleted.map(log => [visible(log.name), `${count(log.record_count, 'record')}, kept until ${time(log.kept_until_ms)}`])),
    h('p', {class: 'muted'}, 'To bring one back, run ', h('code', {}, 'walnut log undelete NAME'), '.')));
}

async function refreshLog() {
  let log = await getDetails('topic', {log: open.name});
  if (log?.partitions === 0) log = await getDetails('log', {log: open.name});
  if (!log) return;
  if (log.error) {
    if (log.error !== 'offline') {
      $('tail').hidden = $('find').hidden = $('found').hidden = true;
      show($('log-facts'));
    }
    return show($('log-note'), sentence(log.message) + '.');
  }
  if (open.id !== log.id) open = {...fresh(open.name), id: log.id}; // also after it was deleted and created again
  show($('log-facts'), log.partitions ? topicDetails(log) : details(log));
  $('find').hidden = !log.readable;
  $('tail').hidden = !log.readable || isSearching() || Boolean(log.partitions);
  if (!log.readable) return show($('log-note'), "Its records need the permission 'read'.");
  if (isSearching() || log.partitions) show($('log-note'), log.stale && `May be out of date: ${log.stale}.`);
  if (isSearching()) return;
  if (log.partitions) await showNewest(log.partitions);
  else if (open.following) await load({from: open.next, last: ROWS}, open.records);
}

function keeps(settings) {
  return [
    settings.max_age_ms > 0 && span(settings.max_age_ms),
    settings.max_records > 0 && count(settings.max_records, settings.compact_by_key ? 'offset' : 'record'),
    settings.max_bytes > 0 && size(settings.max_bytes),
    settings.compact_by_key && 'latest of each key',
    settings.index_keys && 'keys indexed',
  ].filter(Boolean).join(', ') || 'everything';
}

/** Returns a fact for each setting for web hooks that is set. */
const webHookFacts = settings => Object.entries(settings)
  .filter(([name, value]) => name.startsWith('webhook_') && value)
  .map(([name, value]) => [name.replace('webhook', 'Web hook').replaceAll('_', ' '), h('span', {class: 'data'}, visible(value))]);

function topicDetails(topic) {
  return [
    facts([
      ['Records', number(topic.record_count)],
      ['Partitions', number(topic.partitions)],
      ['Size', size(topic.bytes)],
      ['Keeps', keeps(topic.settings)],
      ...webHookFacts(topic.settings),
      topic.differing_settings.length > 0 && ['Partitions differ in', topic.differing_settings.join(', ')],
      ['Last append', topic.last_append ? `${span(Date.now() - Date.parse(topic.last_append))} ago` : 'never'],
    ]),
    h('details', {class: 'cursors', id: 'partitions'},
      h('summary', {}, count(topic.partitions, 'partition')),
      h('ul', {}, topic.logs.map(log => h('li', {},
        h('a', {href: '#logs/' + log.name, class: 'data'}, visible(log.name)), ' ', count(log.record_count, 'record'))))),
    topic.groups.length > 0 && h('details', {class: 'cursors'},
      h('summary', {}, count(topic.groups.length, 'group')),
      h('ul', {}, topic.groups.map(group => h('li', {}, h('span', {class: 'data'}, visible(group.name)), ` ${number(group.lag)} behind`)))),
  ];
}

function details(log) {
  return [
    facts([
      ['Records', number(log.record_count)],
      ['First offset', number(log.start_offset)],
      ['Next offset', log.sealed ? 'sealed' : number(log.end_offset)],
      ['Size', size(log.bytes)],
      ['Keeps', keeps(log.settings)],
      ...webHookFacts(log.settings),
      ['Last append', log.last_append_ms ? `${span(Date.now() - log.last_append_ms)} ago` : 'never'],
    ]),
    log.cursor_count > 0 && h('details', {class: 'cursors'},
      h('summary', {}, count(log.cursor_count, 'cursor')),
      h('ul', {}, log.cursors.map(cursor => h('li', {},
        h('span', {class: 'data'}, visible(cursor.name)), ` at ${number(cursor.offset)}, ${number(cursor.lag)} behind`,
        cursor.lag > 0 && ` (${span(cursor.lag_ms)})`)))),
  ];
}

/** Shows the records of a request, after those of `earlier` that the log still has. */
async function load(range, earlier = []) {
  const answer = await getRecords('records', {log: open.name, limit: ROWS, ...range});
  if (!answer) return;
  if (answer.error) return show($('log-note'), sentence(answer.message) + '.');
  const adjacent = answer.from_offset === open.next ? earlier.filter(record => record.offset >= answer.start_offset) : [];
  open.records = [...adjacent, ...answer.records].slice(-ROWS);
  open.from = Math.min(answer.from_offset, open.records[0]?.offset ?? Infinity);
  open.next = answer.next_offset;
  showRecords();
  show($('log-note'), answer.stale ? `May be out of date: ${answer.stale}.` : open.records.length === 0 && 'No records here.');
}

function showRecords() {
  $('follow').setAttribute('aria-pressed', open.following);
  $('tail').classList.toggle('keyless', !open.records.some(hasKey));
  show($('records'), open.records.toReversed().map(record => recordRow(record, open.name, open.id)));
}

function pause() {
  open.following = false;
  getRecords.cancel();
  showRecords();
}

function browse(from) {
  pause();
  load({from});
}

function turnTo(after) {
  page = {after, next: undefined};
  refreshList();
}

let typing;
$('search').addEventListener('input', () => {
  clearTimeout(typing);
  typing = setTimeout(turnTo, 150);
});
$('first-logs').addEventListener('click', () => turnTo(undefined));
$('more-logs').addEventListener('click', () => turnTo(page.next));
$('older').addEventListener('click', () => browse(Math.max(0, open.from - ROWS)));
$('newer').addEventListener('click', () => browse(open.next));
$('records').addEventListener('focusin', pause); // or the record would move away from under the reader
$('follow').addEventListener('click', () => {
  if (open.following) return pause();
  open.following = true;
  load({last: ROWS});
});
$('jump').addEventListener('submit', event => {
  event.preventDefault();
  browse(Number($('offset').value));
});
