// Drives the console in Chromium. ConsoleBrowserTest starts the nodes, fills the logs, and passes both in SETUP.

import assert from 'node:assert/strict';
import {after, test} from 'node:test';
import axe from 'axe-core';
import {chromium} from 'playwright-core';

const setup = JSON.parse(process.env.SETUP);
const PATIENCE_MS = 90_000;
const browser = await chromium.launch({
  executablePath: setup.chromium,
  args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
});
after(() => browser.close());

/** Opens a page, and fails the test if that throws, breaks its policy, opens a dialog or calls another origin. */
async function open(t, url, options = {}) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  const wrong = [];
  page.on('pageerror', error => wrong.push(error.stack));
  page.on('dialog', dialog => wrong.push('dialog: ' + dialog.message()));
  page.on('console', message => message.type() === 'error' && !message.text().startsWith('Failed to load') && wrong.push(message.text()));
  page.on('request', request => request.url().startsWith(new URL(url).origin) || wrong.push('request: ' + request.url()));
  t.after(async () => {
    await context.close();
    assert.deepEqual(wrong, []);
  });
  await page.goto(url);
  return page;
}

const see = (page, selector, hasText) => page.locator(selector, {hasText}).first().waitFor();

async function audit(page) {
  await page.evaluate(axe.source);
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({colorScheme});
    const {violations} = await page.evaluate(() => axe.run({preload: false}));
    assert.deepEqual(violations.flatMap(rule => rule.nodes.map(node => `${colorScheme} ${rule.id} ${node.target} ${node.failureSummary}`)), []);
  }
}

async function tabTo(page, selector) {
  for (let i = 0; i < 40; i++) {
    await page.keyboard.press('Tab');
    if (await page.evaluate(wanted => document.activeElement.matches(wanted), selector)) return;
  }
  assert.fail(`the tab key does not reach ${selector}`);
}

test('markup, control characters and binary data stay text', async t => {
  const page = await open(t, setup.nodes.n1.url + '#logs/awkward');
  await see(page, '#records', 'hex ff 00 3c');
  for (const summary of await page.locator('#logs summary').all()) await summary.click();

  const text = await page.locator('#logs').innerText();
  for (const part of ['key', 'value', 'header', 'header value']) assert.ok(text.includes(`<img src=x onerror=alert('${part}')>`), part);
  assert.ok(text.includes('a\\u{0}\\u{1b}[2J\\n\\u{202e}z'), text);
  assert.equal(await page.locator('main img, main script').count(), 0);
  await audit(page);

  await page.goto(setup.nodes.n1.url + '#logs/<img/src=x>');
  await see(page, '#log-note', 'has the character');
  assert.equal(await page.locator('main img').count(), 0);
});

test('the keyboard finds a log, opens a record and turns the page', async t => {
  const page = await open(t, setup.nodes.n1.url);
  await see(page, '#members', 'leader');
  await tabTo(page, 'nav [href="#logs"]');
  await page.keyboard.press('Enter');
  await see(page, '#log-list', 'awkward');
  await page.keyboard.type('/numb');
  await page.locator('#log-list a', {hasText: 'awkward'}).waitFor({state: 'detached'});
  await tabTo(page, '#log-list a');
  await page.waitForResponse(/v1\/topics/);
  await page.waitForResponse(/v1\/topics/); // the focus survives a refresh
  await page.keyboard.press('Enter');
  await see(page, '#records tr:first-child', 'number 99');
  await tabTo(page, '#older');
  await page.keyboard.press('Enter');
  await see(page, '#records tr:first-child', 'number 74');
  await tabTo(page, '#records summary');
  await page.keyboard.press('Enter');
  await see(page, '#records details[open]', 'Appended');
});

test('consumers are listed worst first, can be searched, and lead to their logs', async t => {
  const page = await open(t, setup.nodes.n1.url + '#consumers');
  await see(page, '#consumer-figures', '1 up to date');
  await see(page, '#consumer-rows tr:nth-child(2)', /mailer.*numbers42/);
  await page.fill('#consumer-search', 'bill');
  await see(page, '#consumer-rows tr:only-child', 'billing');
  await page.click('#consumer-rows a[href^="#logs"]');
  await see(page, '#records', 'number 99');
});

test('the page of a group has its dead letters, its lag over time and its commands on every node', async t => {
  for (const {url} of Object.values(setup.nodes)) {
    const page = await open(t, url + '#consumers');
    await see(page, '#consumer-figures', '1 failing');
    await see(page, 'nav', 'Consumers 1 in trouble');
    await see(page, '#consumer-rows tr:first-child', 'thumbnails 1 dead letter');
    await page.click('#consumer-rows tr:first-child a');
    await see(page, '#group', "<img src=x onerror=alert('reason')>");
    await see(page, '#group code', 'walnut group redeliver thumbnails jobs.dead-letters');
    assert.equal(await page.locator('main img').count(), 0);
    await page.goto(url + '#group/packer');
    await page.getByRole('img', {name: /the lag went from 30 to 30/}).waitFor();
  }
});

test('the busiest clients are listed, and their names stay text', async t => {
  const page = await open(t, setup.nodes.n1.url + '#load');
  const headers = {'Walnut-Client-Id': '<img src=x onerror=alert(1)>'};
  const flood = setInterval(() => fetch(setup.nodes.n2.url + 'api/v1/records?log=numbers', {headers}).then(answer => answer.text(), () => {}), 100);
  t.after(() => clearInterval(flood));
  await see(page, '#load tbody tr:first-child', /<img src=x onerror=alert\(1\)>@127.0.0.1.*numbers/);
  assert.equal(await page.locator('main img').count(), 0);
  await audit(page);
});

test('a stuck consumer is marked and comes first, and its names stay text', async t => {
  const page = await open(t, setup.nodes.n1.url);
  // Ten minutes are too long to wait for, and no node accepts such a name.
  await page.route(/v1\/groups/, route => route.fulfill({json: {measured_ms: Date.now(), complete: true, groups: [
    {topic: 'orders', logs: 8, name: 'kafka/search-index', active: true, lag: 1_204_311, lag_ms: 9_000_000, stalled_ms: 900},
    {topic: 'payments', logs: 1, name: '<img src=x onerror=alert(1)>', active: null, lag: 12, lag_ms: 700_000, stalled_ms: 700_000},
    {topic: 'payments', logs: 1, name: 'mailer', active: false, lag: 0, lag_ms: 0, stalled_ms: 0},
  ]}}));
  await page.click('nav [href="#consumers"]');
  await see(page, '#consumer-rows tr:first-child', '<img src=x onerror=alert(1)> stuck');
  await see(page, '#consumer-rows', 'mailer no live member');
  await audit(page);
});

test('a topic is listed once, with its partitions and groups folded', async t => {
  const page = await open(t, setup.nodes.n1.url + '#consumers');
  await see(page, '#consumer-rows tr', /packer.*orders 4 partitions30/);
  await page.click('#consumer-rows a[href="#logs/orders"]');
  await see(page, '#log-list a', /orders.*4 partitions · 120/);
  assert.doesNotMatch(await page.locator('#log-list').innerText(), /orders\/0/);
  await see(page, '#found-records', 'order 119');
  await page.click('#partitions summary');
  await page.click('#partitions a[href="#logs/orders/2"]');
  await see(page, '#records', 'order');
});

test('records are found by key, text and time, in steps, and JSON keeps its digits', async t => {
  const page = await open(t, setup.nodes.n1.url + '#logs/orders');
  const find = async (key, text, time, note) => {
    await page.fill('#find-key', key);
    await page.fill('#find-text', text);
    await page.fill('#find-time', time);
    await page.click('#find button');
    await see(page, '#found-note', note);
  };
  await find('customer-3', '', '', /^12 matches in 120 records/);
  await find('', '', '2999-01-01T00:00', /^0 matches in 0 records/);
  await find('', 'order', '', /^50 matches.*64 MiB/);
  await page.click('#find-more');
  await see(page, '#found-note', /^100 matches/);
  await find('', 'order 77', '', /^1 match in 120 records.*reached the end/);
  await page.click('#found-records summary');
  assert.equal(await page.locator('#found-records .json').textContent(), '{\n  "what": "order 77",\n  "id": 12345678901234567890.10\n}\n');
  await audit(page);
});

test('every view is accessible, and fits a narrow window', async t => {
  const page = await open(t, setup.nodes.n1.url);
  for (const [view, selector, text] of [
    ['overview', '#segments', 'next entry'], ['logs/numbers', '#records', 'number 99'], ['explain', '#answers', 'leaves 2 of 3'],
    ['consumers', '#consumer-rows', 'mailer'], ['group/thumbnails', '#group', 'poison'], ['load', '#load', 'Busiest clients'],
    ['logs/orders', '#found-records', 'order 119'],
  ]) {
    await page.goto(`${setup.nodes.n1.url}#${view}`);
    await see(page, selector, text);
    await audit(page);
    await page.setViewportSize({width: 320, height: 640});
    await page.waitForFunction(() => document.documentElement.scrollWidth <= 320);
    await page.setViewportSize({width: 1280, height: 720});
  }
});

test('with rights on, a token stays in its tab and shows only its logs', async t => {
  const page = await open(t, setup.secure.url + '#logs', {ignoreHTTPSErrors: true});
  const signIn = async token => {
    await page.fill('#token', token);
    await page.keyboard.press('Enter');
  };
  await signIn('wrong');
  await see(page, '#token-error', 'refused');
  await audit(page);
  await signIn(setup.secure.token);
  await see(page, '#log-list', 'own');
  assert.doesNotMatch(await page.locator('body').textContent(), /theirs/);
  await page.click('nav [href="#overview"]');
  await see(page, '#segments', 'Needs the role admin');
  await see(page, '#headline', 'The only member is up'); // not "healthy": there may be alarms

  assert.ok(!JSON.stringify([await page.context().storageState(), page.url()]).includes(setup.secure.token));
  const other = await page.context().newPage();
  await other.goto(setup.secure.url);
  await see(other, '#sign-in', 'Sign in');
  await page.bringToFront();
  await page.click('#account');
  await see(page, '#sign-in', 'Sign in');
});

test('a client certificate needs no token', async t => {
  const {url, admin} = setup.secure;
  const page = await open(t, url + '#logs', {
    ignoreHTTPSErrors: true,
    clientCertificates: [{origin: new URL(url).origin, certPath: admin + '/tls.crt', keyPath: admin + '/tls.key'}],
  });
  await see(page, '#who', 'admin:root');
  await see(page, '#log-list', 'theirs');
});

// Last, because it ends the cluster.
test('a follower tells what happens when the leader, the majority and itself are killed', async t => {
  const watcher = await open(t, setup.nodes.n1.url);
  const leader = await watcher.locator('.member.leader h3').innerText();
  await watcher.close();
  const [follower, other] = Object.keys(setup.nodes).filter(id => id !== leader);
  const kill = id => process.kill(setup.nodes[id].pid, 'SIGKILL');
  const page = await open(t, setup.nodes[follower].url);
  await see(page, '#headline', 'All 3 members are healthy');

  kill(leader);
  await see(page, '#headline', `${leader} does not answer`);
  await see(page, '.member.down', leader);
  await see(page, '#events', new RegExp(`(${follower}|${other}) became the leader`));
  await see(page, '#alarms', 'What to do: start it');
  await see(await open(t, setup.nodes[other].url), '#events', `${leader}, the leader, stopped answering`); // in a page that was not open
  await page.bringToFront();
  await audit(page);

  kill(other);
  await see(page, '#headline', 'No leader');
  await audit(page);
  await page.goto(setup.nodes[follower].url + '#logs/numbers');
  await see(page, '#records', 'number 99');
  await see(page, '#log-note', 'May be out of date');

  kill(follower);
  await see(page, '#headline', `${follower}, which serves this page, does not answer`);
  assert.equal(await page.getByRole('link', {name: `Open ${other}`}).getAttribute('href'), setup.nodes[other].url);
});
