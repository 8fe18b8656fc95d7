// The rows of a table of records.

import {facts, h} from './dom.js';
import {clock, count, field, span, visible} from './format.js';

const PREVIEW = 160;
const KEY_PREVIEW = 40;
const MOST_INDENTS = 20;

export const hasKey = record => (record.key ?? record.key_base64) !== undefined;

/** The offset of a record from another log than `name` is shown after the number of its partition. */
export const recordRow = (record, name, id) => h('tr', {'data-key': `${id} ${record.log} ${record.offset}`},
  h('td', {title: record.log}, record.log && record.log !== name && record.log.slice(name.length + 1) + ' · ', String(record.offset)),
  h('td', {title: record.timestamp}, clock(record.timestamp)),
  h('td', {}, field(record, 'key', KEY_PREVIEW)),
  h('td', {}, value(record)));

function value(record) {
  const preview = [
    record.delete && h('span', {class: 'escape'}, 'deletes its key'),
    field(record, 'value', record.value_base64 ? PREVIEW / 4 : PREVIEW),
    record.headers && h('span', {class: 'tag'}, count(record.header_count, 'header')),
  ];
  const lines = jsonLines(record.value ?? '');
  return h('details', {},
    h('summary', {}, h('span', {class: 'unseen'}, `Record ${record.offset}: `), preview),
    facts([
      record.log && ['Log', visible(record.log)],
      ['Appended', record.timestamp],
      record.time && ['Its own time', record.time],
      record.ttl_ms && ['Time to live', span(record.ttl_ms)],
      hasKey(record) && ['Key', field(record, 'key')],
      ['Value', lines && !record.value_bytes ? h('span', {class: 'data json'}, lines.map(line => [visible(line), '\n'])) : field(record, 'value')],
      ...(record.headers ?? []).map(header => [['Header ', field(header, 'name')], field(header, 'value')]),
    ]));
}

/** Indents a JSON object or array, or returns null. It copies the tokens, because parsing would round numbers and drop repeated names. */
function jsonLines(text) {
  try {
    if (typeof JSON.parse(text) !== 'object') return null;
  } catch {
    return null;
  }
  const lines = [''];
  let depth = 0;
  const newLine = () => lines.push('  '.repeat(Math.min(depth, MOST_INDENTS)));
  for (const token of text.match(/"(?:\\.|[^"\\])*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g)) {
    if (token === '}' || token === ']') {
      depth--;
      newLine();
    }
    lines[lines.length - 1] += token === ':' ? ': ' : token;
    if (token === '{' || token === '[') depth++;
    if (token === '{' || token === '[' || token === ',') newLine();
  }
  return lines;
}
