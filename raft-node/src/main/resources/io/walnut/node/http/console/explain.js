// The answers of `walnut explain`. They are asked for on demand, because most take a second.

import {latestOnly} from './api.js';
import {$, h, show} from './dom.js';
import {clock, sentence} from './format.js';

const QUESTIONS = [
  {route: 'recovery-plan', title: () => 'What happens next?'},
  {route: 'why-lagging', title: () => 'Is a member behind?'},
  {route: 'can-stop', title: node => `Can I stop ${node}?`, aboutMember: true},
  {route: 'why-not-leader', title: node => `Does ${node} lead, or why not?`, aboutMember: true, neutral: true},
  {route: 'disk', title: () => 'What takes the disks?'},
].map(question => ({...question, get: latestOnly(), answer: null}));

let asked = false;

/** Asks once each time that the view is opened. */
export function refreshExplain(cluster) {
  show($('subject'), cluster.members.map(member => h('option', {'data-key': member.id}, member.id)));
  if (!asked) ask();
}

export function leaveExplain() {
  asked = false;
}

function ask() {
  asked = true;
  const node = $('subject').value;
  show($('asked'), `Asked at ${clock(Date.now())}.`);
  for (const question of QUESTIONS) {
    question.answer = null;
    question.get('explain/' + question.route, question.aboutMember ? {node} : {}).then(answer => {
      if (answer) question.answer = answer;
      showAnswers();
    });
  }
  showAnswers();
}

function showAnswers() {
  const node = $('subject').value;
  show($('answers'), QUESTIONS.map(({route, title, aboutMember, neutral, answer}) =>
    h('section', {class: `card answer ${!answer || answer.error ? '' : answer.ok ? 'good' : neutral ? '' : 'warn'}`},
      h('h2', {}, title(node)),
      h('p', {class: 'verdict', role: 'status'}, answer ? sentence(answer.answer ?? answer.message) : 'Asking…'),
      answer?.reasons?.length > 0 && h('ul', {}, answer.reasons.map(reason => h('li', {}, reason))),
      h('code', {}, `walnut explain ${route}${aboutMember ? ' ' + node : ''}`))));
}

$('ask').addEventListener('click', ask);
$('subject').addEventListener('change', ask);
