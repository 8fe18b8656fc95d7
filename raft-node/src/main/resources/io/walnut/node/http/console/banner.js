// The state of the cluster in one sentence, above every view.

import {$, h, show} from './dom.js';
import {clock, count, list, sentence, shortId} from './format.js';

const ICONS = {good: '✓', warn: '!', bad: '✕', unknown: '?'};

export function showBanner({level, headline, detail}, cluster) {
  $('banner').className = level;
  show($('banner-icon'), ICONS[level]);
  show($('headline'), headline);
  show($('detail'), detail);
  document.title = [level !== 'good' && headline, cluster && shortId(cluster.cluster), 'Walnut'].filter(Boolean).join(' · ');
}

export function verdict(history, alarms, may) {
  const {cluster} = history;
  const ids = test => cluster.members.filter(test).map(member => member.id);
  const spare = ids(member => member.state === 'voter' && member.answers).length - cluster.majority;
  if (spare < 0) {
    return {
      level: 'bad',
      headline: `No leader: ${cluster.node} reaches no majority`,
      detail: `${sentence(cluster.leadership.answer)}. Appends have to wait, unless the others are running and have only lost contact with ${cluster.node}.`,
    };
  }
  if (!cluster.leader) {
    return {level: 'bad', headline: 'No leader: appends have to wait', detail: sentence(cluster.leadership.answer) + '.'};
  }
  const leader = cluster.members.find(member => member.id === cluster.leader);
  const detail = `${leader.id} leads in term ${leader.term}. ` + (cluster.members.length === 1 ? 'There is no second copy of the records.'
    : spare > 0 ? `The cluster can lose ${count(spare, 'voter')} and keep its majority.`
    : 'The cluster has a majority, but no voter to spare.');
  const problem = [
    [ids(member => !member.answers), 'does not answer', 'do not answer'],
    [ids(member => member.troubles?.length || alarms.some(alarm => alarm.node === member.id && !alarm.cleared)),
      'needs attention', 'need attention'],
    [[...history.lagging], 'is behind', 'are behind'],
  ].find(([members]) => members.length > 0);
  if (problem) {
    const [members, one, many] = problem;
    return {level: 'warn', headline: `${list(members)} ${members.length === 1 ? one : many}`, detail};
  }
  const all = cluster.members.length;
  const state = may.admin ? 'healthy' : 'up'; // only an admin sees the alarms
  return {level: 'good', headline: all === 1 ? `The only member is ${state}` : `All ${all} members are ${state}`, detail};
}

/** For when this page's own node gives no status. It then knows nothing about the others, but can lead to their consoles. */
export function failure(answer, history) {
  const {cluster} = history;
  if (answer.error !== 'offline') return {level: 'unknown', headline: 'No status', detail: sentence(answer.message) + '.'};
  if (!cluster) return {level: 'unknown', headline: 'This node does not answer', detail: 'Trying again.'};
  const links = cluster.members
    .filter(member => member.id !== cluster.node && consoleOf(member, history))
    .map(member => [' ', h('a', {class: 'button', href: consoleOf(member, history)}, `Open ${member.id}`)]);
  return {
    level: 'unknown',
    headline: `${cluster.node}, which serves this page, does not answer`,
    detail: [`Below is the state at ${clock(history.time)}. The other members may be working.`, links],
  };
}

/** The host that a member gives to clients, with its HTTP port. */
export function consoleOf(member, history) {
  const host = /^([\w.-]+|\[[\da-f:.]+]):\d+$/i.exec(member.client_address)?.[1];
  const port = history.seen.get(member.id)?.port;
  return host && port > 0 ? `${location.protocol}//${host}:${Number(port)}/` : undefined;
}
