// The list of logs with its search, and the details and records of one log.

import {latestOnly} from './api.js';
import {$, facts, h, show} from './dom.js';
import {clock, compact, count, field, number, sentence, size, span, visible} from './format.js';

const LISTED = 50;
const ROWS = 25;
const PREVIEW = 160;
const KEY_PREVIEW = 40;

const getList = latestOnly();
const getDetails = latestOnly();
const getRecords = latestOnly();

let page = {after: undefined, next: undefined};
let ends = new Map();
/** The open log: {name, id, following, records, from, next}. Records are oldest first. */
let open = null;

const fresh = name => ({name, id: undefined, following: true, records: [], from: 0, next: 0});
const hasKey = record => (record.key ?? record.key_base64) !== undefined;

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
  await Promise.all([refreshList(), name && refreshLog()]);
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
  $('tail').hidden = true;
  if (name && !isFirst) $('log-name').focus();
}

async function refreshList() {
  const answer = await getList('logs', {contains: $('search').value.trim(), after: page.after, limit: LISTED});
  if (!answer) return;
  if (answer.error) return show($('list-note'), sentence(answer.message) + '.');
  const grew = log => log.end_offset > ends.get(log.id);
  show($('log-list'), answer.logs.map(log => h('li', {'data-key': log.name},
    h('a', {'href': '#logs/' + log.name, 'aria-current': log.name === open.name ? 'true' : undefined},
      h('span', {class: grew(log) ? 'name growing' : 'name'}, visible(log.name)), ' ',
      h('span', {class: 'muted', title: 'records'}, log.sealed && 'sealed · ', compact(log.record_count))))));
  ends = new Map(answer.logs.map(log => [log.id, log.end_offset]));
  page.next = answer.next_after;
  $('more-logs').hidden = page.next === undefined;
  $('first-logs').hidden = page.after === undefined;
  show($('list-note'), answer.stale ? `May be out of date: ${answer.stale}.`
    : answer.logs.length > 0 ? ''
    : page.next !== undefined ? 'No match so far. The next page searches on.'
    : $('search').value ? 'No log has that in its name.'
    : ['No logs yet. Create one with ', h('code', {}, 'walnut log create NAME'), '.']);
}

async function refreshLog() {
  const log = await getDetails('log', {log: open.name});
  if (!log) return;
  if (log.error) {
    if (log.error !== 'offline') {
      $('tail').hidden = true;
      show($('log-facts'));
    }
    return show($('log-note'), sentence(log.message) + '.');
  }
  if (open.id !== log.id) open = {...fresh(open.name), id: log.id}; // also after it was deleted and created again
  show($('log-facts'), details(log));
  $('tail').hidden = !log.readable;
  if (!log.readable) show($('log-note'), "Its records need the permission 'read'.");
  else if (open.following) await load({from: open.next, last: ROWS}, open.records);
}

function details(log) {
  const {settings} = log;
  const limits = [
    settings.max_age_ms > 0 && span(settings.max_age_ms),
    settings.max_records > 0 && count(settings.max_records, settings.compact_by_key ? 'offset' : 'record'),
    settings.max_bytes > 0 && size(settings.max_bytes),
    settings.compact_by_key && 'latest of each key',
  ].filter(Boolean);
  return [
    facts([
      ['Records', number(log.record_count)],
      ['First offset', number(log.start_offset)],
      ['Next offset', log.sealed ? 'sealed' : number(log.end_offset)],
      ['Size', size(log.bytes)],
      ['Keeps', limits.join(', ') || 'everything'],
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
  show($('records'), open.records.toReversed().map(record => h('tr', {'data-key': `${open.id} ${record.offset}`},
    h('td', {}, String(record.offset)),
    h('td', {title: record.timestamp}, clock(record.timestamp)),
    h('td', {}, field(record, 'key', KEY_PREVIEW)),
    h('td', {}, value(record)))));
}

function value(record) {
  const preview = [
    record.delete && h('span', {class: 'escape'}, 'deletes its key'),
    field(record, 'value', record.value_base64 ? PREVIEW / 4 : PREVIEW),
    record.headers && h('span', {class: 'tag'}, count(record.header_count, 'header')),
  ];
  return h('details', {},
    h('summary', {}, h('span', {class: 'unseen'}, `Record ${record.offset}: `), preview),
    facts([
      ['Appended', record.timestamp],
      record.time && ['Its own time', record.time],
      record.ttl_ms && ['Time to live', span(record.ttl_ms)],
      hasKey(record) && ['Key', field(record, 'key')],
      ['Value', field(record, 'value')],
      ...(record.headers ?? []).map(header => [['Header ', field(header, 'name')], field(header, 'value')]),
    ]));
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
