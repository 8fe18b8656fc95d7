// The first view: alarms, members, charts and events.

import {consoleOf} from './banner.js';
import {showActivity, showLatency} from './charts.js';
import {$, facts, h, show} from './dom.js';
import {clock, count, number, sentence, size, span} from './format.js';
import {roleOf} from './history.js';

const ALARMS = {
  'no-space': 'No space', 'damage': 'Damage', 'lost-records': 'Lost records', 'slow-disk': 'Slow disk',
  'clock': 'Clock', 'lagging': 'Lagging', 'unreachable': 'Unreachable', 'security': 'Security',
  'shared-machine': 'Shared machine', 'shared-zone': 'Shared zone', 'may-bootstrap': 'May bootstrap',
};

const LEVELS = {elected: 'leader', no_leader: 'bad', silent: 'bad', alarm: 'bad', answers: 'good', alarm_ended: 'good'};

export function showOverview(history, alarms, may) {
  const {cluster} = history;
  $('alarm-card').hidden = alarms.length === 0;
  show($('alarms'), alarms.map(alarm => alarmRow(alarm, cluster)));
  show($('alarm-note'), !may.admin ? 'Alarms need the role admin' : alarms.length === 0 && 'No alarms');
  show($('members'), cluster.members.map(member => memberCard(member, history)));
  showActivity(history, may.metrics);
  showLatency(history, may.metrics);
  show($('events'), history.timeline.events.toReversed().map(event =>
    h('li', {'class': LEVELS[event.kind], 'data-key': `${event.time_ms} ${event.text} ${event.log}`}, h('time', {}, clock(event.time_ms)), ' ',
      h('span', {}, event.text, event.log ? `: ${event.log} ` : ' ', h('span', {class: 'muted'}, `(${span(cluster.time_ms - event.time_ms)} ago)`)))));
}

function alarmRow(alarm, cluster) {
  const [what, ...remedy] = alarm.advice.split('; ');
  return h('li', {class: alarm.cleared ? 'cleared' : undefined},
    h('b', {}, `${ALARMS[alarm.kind] ?? alarm.kind}: ${alarm.node}`),
    h('span', {}, sentence(what), '. ', remedy.length > 0 && [h('b', {}, 'What to do: '), remedy.join('; '), '.']),
    h('span', {class: 'muted'}, `${alarm.cleared ? 'cleared; ' : ''}for ${span(cluster.time_ms - alarm.since_ms)}`));
}

function memberCard(member, history) {
  const {cluster} = history;
  const role = roleOf(member, cluster);
  const label = {down: 'no answer', learner: member.state, waiting: member.role === 'candidate' ? 'candidate' : 'no leader'}[role] ?? role;
  const here = member.id === cluster.node;
  const link = !here && member.answers && consoleOf(member, history);
  return h('li', {'class': `card member ${role}`, 'data-key': member.id},
    h('div', {class: 'head'},
      h('h3', {}, link ? h('a', {href: link, title: `Open the console of ${member.id}`}, member.id) : member.id),
      h('span', {class: 'role'}, label)),
    h('p', {class: 'muted'}, member.client_address, here && ' · serves this page'),
    member.answers ? memberFacts(member, history) : silence(member, history),
    member.troubles?.map(trouble => h('p', {class: 'problem'}, trouble)));
}

function memberFacts(member, history) {
  const lag = history.lagging.has(member.id)
    ? h('span', {class: 'problem'}, count(member.lag_entries, 'entry', 'entries'))
    : 'in sync';
  return [
    facts([
      ['Lag', history.cluster.leader ? lag : 'unknown'],
      ['Applied', number(member.applied_index)],
      ['WAL', member.wal_bytes === undefined ? '–' : size(member.wal_bytes)],
      ['Free', member.free_bytes === undefined ? '–' : size(member.free_bytes)],
    ]),
    h('p', {class: 'muted small'}, `term ${member.term} · up ${span(history.cluster.time_ms - member.started_ms)} · ${member.version}`),
    ...['machine', 'zone'].filter(place => member[place]).map(place => h('p', {class: 'muted small'}, `${place} ${member[place]}`)),
  ];
}

function silence(member, history) {
  const seen = history.seen.get(member.id);
  return [
    h('p', {class: 'silence'}, seen ? `Last seen ${span(history.time - seen.time)} ago` : 'Not seen from this page'),
    h('p', {class: 'muted small'}, `${history.cluster.node} asked ${member.peer_address}: ${member.error}`),
  ];
}
