// Numbers, times and users' bytes as people read them.

import {h} from './dom.js';

const whole = new Intl.NumberFormat('en', {maximumFractionDigits: 0});
const short = new Intl.NumberFormat('en', {notation: 'compact', maximumSignificantDigits: 3});

export const number = value => whole.format(value);
export const compact = value => short.format(value);
export const count = (value, one, many = one + 's') => `${number(value)} ${value === 1 ? one : many}`;
export const list = names => new Intl.ListFormat('en').format(names);
export const clock = ms => new Date(ms).toLocaleTimeString('en-GB');
export const shortId = id => id.replace(/^([\da-f]{8})-[\da-f-]{27}$/, '$1');

/** Capitalises the nodes' messages, but not those that begin with the name of a member. */
export const sentence = text =>
  text.replace(/^(a|an|all|the|this|no|yes|not|nothing|first|needs|up|lagging|found)[ :]/, word => word[0].toUpperCase() + word.slice(1));

export function size(bytes) {
  const unit = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const value = bytes / 1024 ** unit;
  return `${value.toFixed(unit > 0 && value < 100 ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][unit]}`;
}

export function span(ms) {
  const seconds = Math.max(0, ms / 1000);
  const [length, unit] = [[86400, 'd'], [3600, 'h'], [60, 'min']].find(([length]) => seconds >= 2 * length) ?? [1, 's'];
  return `${number(seconds / length)} ${unit}`;
}

export const latency = seconds => seconds >= 1 ? `${seconds} s` : `${Number((seconds * 1000).toPrecision(3))} ms`;

const ESCAPES = {'\n': '\\n', '\r': '\\r', '\t': '\\t'};

/** Shows control characters, and those that are invisible or reorder text, as marked escapes. */
export function visible(text) {
  return text.split(/([\p{C}\p{Zl}\p{Zp}]+)/u).map((part, i) => i % 2 === 0 ? part
    : h('span', {class: 'escape'}, [...part].map(c => ESCAPES[c] ?? `\\u{${c.codePointAt(0).toString(16)}}`).join('')));
}

/** Shows a field of a record, which the API gives as text or as base64, and perhaps cut. */
export function field(owner, name, most = Infinity) {
  const binary = owner[name + '_base64'];
  const units = [...(binary === undefined ? owner[name] ?? '' : atob(binary))];
  const shown = units.slice(0, most);
  const total = owner[name + '_bytes'];
  return h('span', {class: 'data'},
    binary === undefined ? visible(shown.join(''))
      : [h('span', {class: 'escape'}, 'hex'), shown.map(c => ' ' + c.charCodeAt(0).toString(16).padStart(2, '0')).join('')],
    (units.length > most || total) && h('span', {class: 'escape'}, total ? `… ${size(total)} in all` : '…'));
}
