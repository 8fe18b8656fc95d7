// What this tab has seen: samples for the charts, and the changes between them. The nodes keep no history.

import {count} from './format.js';

export const KEPT_MS = 5 * 60_000;
const MOST_EVENTS = 50;
/** Samples that are further apart, as after the tab was hidden, say nothing about the time between them. */
const GAP_MS = 5000;

export class History {
  /** Oldest first: {from, to, leader, roles, rates, latencies}. */
  samples = [];
  /** Newest first: {key, time, level, text}. */
  events = [];
  cluster = null;
  traffic = null;
  time = 0;
  /** The members that have not applied what was committed one sample earlier. Under load, all are a little behind. */
  lagging = new Set();
  /** By member: when it last answered, and the port of its console. */
  seen = new Map();
  #eventCount = 0;
  #leader = null;

  add(cluster, traffic, now) {
    const before = this.cluster;
    const adjacent = before !== null && now - this.time < GAP_MS;
    this.lagging = new Set(cluster.members
      .filter(member => adjacent && member.answers && member.applied_index < before.commit_index)
      .map(member => member.id));
    this.#compare(before, cluster, now);
    if (adjacent) {
      this.samples.push({
        from: this.time,
        to: now,
        leader: cluster.leader,
        roles: new Map(cluster.members.map(member => [member.id, roleOf(member, cluster)])),
        ...(traffic && this.traffic && difference(this.traffic, traffic, before, cluster)),
      });
    }
    this.samples = this.samples.filter(sample => sample.to > now - KEPT_MS);
    cluster.members.filter(member => member.answers).forEach(member => this.seen.set(member.id, {time: now, port: member.http_port}));
    Object.assign(this, {cluster, traffic, time: now});
  }

  record(time, level, text) {
    this.events = [{key: this.#eventCount++, time, level, text}, ...this.events].slice(0, MOST_EVENTS);
  }

  #compare(before, cluster, now) {
    for (const member of before ? cluster.members : []) {
      const old = before.members.find(each => each.id === member.id);
      if (!old) this.record(now, 'info', `${member.id} joined the cluster`);
      else if (old.answers && !member.answers) this.record(now, 'bad', `${member.id}${before.leader === member.id ? ', the leader,' : ''} stopped answering`);
      else if (!old.answers && member.answers) this.record(now, 'good', `${member.id} answers again`);
      else if (old.started_ms !== member.started_ms) this.record(now, 'info', `${member.id} was restarted`);
      if (old && old.state !== member.state) this.record(now, 'info', `${member.id} is now listed as ${member.state}`);
    }
    for (const old of before?.members ?? []) {
      if (!cluster.members.some(member => member.id === old.id)) this.record(now, 'info', `${old.id} left the cluster`);
    }
    const term = cluster.members.find(member => member.id === cluster.leader)?.term;
    const leader = cluster.leader && `${cluster.leader} ${term}`;
    if (!before) this.record(now, 'info', `Began to watch ${count(cluster.members.length, 'member')}`);
    else if (leader !== this.#leader && leader) this.record(now, 'leader', `${cluster.leader} became the leader in term ${term}`);
    else if (leader !== this.#leader) this.record(now, 'bad', 'The cluster has no leader');
    this.#leader = leader;
  }
}

/** One of leader, follower, learner, waiting and down. */
export function roleOf(member, cluster) {
  if (!member.answers) return 'down';
  if (member.id === cluster.leader) return 'leader';
  if (member.state !== 'voter') return 'learner';
  return cluster.leader && member.role === 'follower' ? 'follower' : 'waiting';
}

/** Adds up how far the counters have moved, over the members that were running at both times. */
function difference(earlier, later, before, cluster) {
  const rates = {appended_records: 0, appended_bytes: 0, read_records: 0, append_errors: 0};
  const latencies = [];
  const startOf = (view, id) => view.members.find(member => member.id === id)?.started_ms;
  for (const [id, now] of Object.entries(later.members)) {
    const old = earlier.members[id];
    if (old && startOf(before, id) === startOf(cluster, id) && now.time_ms > old.time_ms) {
      for (const name in rates) rates[name] += Math.max(0, now[name] - old[name]) * 1000 / (now.time_ms - old.time_ms);
      now.append_counts.forEach((value, i) => latencies[i] = (latencies[i] ?? 0) + Math.max(0, value - old.append_counts[i]));
    }
  }
  return {rates, latencies};
}
