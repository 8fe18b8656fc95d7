// The segment files of this node's WAL, oldest first, with the points that decide what can be deleted.

import {$, figure, h, note, show} from './dom.js';
import {count, number, sentence, size} from './format.js';

const MOST_LABELLED = 10;
/** Of a full segment, so that a small file remains visible. */
const LEAST_WIDTH = 0.45;

export function showSegments(map) {
  if (map.error) {
    show($('segment-figures'));
    show($('segments'), note(sentence(map.message) + '.'));
    return;
  }
  const pieces = map.segments;
  const total = name => pieces.reduce((sum, piece) => sum + piece[name], 0);
  const used = piece => Math.min(1, piece.bytes / (Math.max(1, piece.files) * map.segment_bytes));
  const fill = piece => piece.kind === 'active' ? used(piece) : 1;
  const weight = piece => piece.kind === 'active' ? 1 : LEAST_WIDTH + (1 - LEAST_WIDTH) * used(piece);
  const widthOf = some => some.reduce((sum, piece) => sum + weight(piece), 0);
  const shareBefore = (piece, lsn) => Math.min(1, Math.max(0, (lsn - piece.from_lsn) / Math.max(1, piece.to_lsn - piece.from_lsn)));
  const place = lsn => {
    const i = Math.max(0, pieces.findLastIndex(piece => piece.from_lsn <= lsn));
    return 100 * (widthOf(pieces.slice(0, i)) + shareBefore(pieces[i], lsn) * fill(pieces[i]) * weight(pieces[i])) / widthOf(pieces);
  };
  const point = (kind, lsn, name, entry) =>
    h('li', {class: `${kind} ${place(lsn) > 50 ? 'right' : 'left'}`, style: `--at: ${place(lsn).toFixed(2)}%`},
      h('span', {}, name, entry !== undefined && [' ', h('b', {}, number(entry))]));

  show($('segments-title'), `Segments of ${map.node}`);
  show($('segment-figures'), figure(number(total('files')), total('files') === 1 ? 'file' : 'files'), figure(size(total('bytes')), 'written'));
  const label = `${count(total('files'), 'file')} with the entries from ${map.start_lsn} up to ${map.end_lsn}`;
  show($('segments'),
    h('div', {'class': pieces.length > 40 ? 'files dense' : 'files', 'role': 'img', 'aria-label': label}, pieces.map(piece =>
      h('div', {
        class: piece.kind,
        title: `${piece.kind}, ${count(piece.files, 'file')}, ${size(piece.bytes)}, entries from ${number(piece.from_lsn)} up to ${number(piece.to_lsn)}`,
        style: `--weight: ${weight(piece).toFixed(3)}; --fill: ${(100 * fill(piece)).toFixed(1)}%;`
          + ` --dead: ${(100 * fill(piece) * shareBefore(piece, map.needed_lsn)).toFixed(1)}%`,
      }, pieces.length <= MOST_LABELLED && h('span', {}, size(piece.bytes))))),
    h('ul', {class: 'points'},
      point('end', map.end_lsn, 'next entry', map.end_lsn),
      map.snapshot_index > 0 && point('snapshot', map.snapshot_index + 1, 'snapshot at', map.snapshot_index),
      map.needed_lsn < map.end_lsn && point('needed', map.needed_lsn, 'oldest live record in entry', map.needed_lsn),
      map.start_lsn > 0 ? point('start', map.start_lsn, 'trimmed up to', map.start_lsn) : point('start', 0, 'nothing trimmed yet')),
    h('p', {class: 'legend'}, [['dead', 'needed by no log'], ['sealed', 'sealed'], ['cleaned', 'cleaned'], ['active', 'active']]
      .map(([kind, name]) => h('span', {class: kind}, name, ' '))));
}
