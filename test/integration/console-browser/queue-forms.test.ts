// The forms of queues and jobs, in Chromium: each changes only what the user has changed, and
// reports only what has happened. And what the pages show of a job's state.

import { DelayedError, type Kafka, UnrecoverableError } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { type ConsoleServer, startConsole } from '@klamm/console'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { z } from 'zod'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, watchedPage } from './browser.ts'

/** Well below the minute after which a search of a large queue is repeated. */
const patiently = { timeout: 30_000, interval: 100 }

const resources = new AsyncDisposableStack()
let kafka: Kafka
let server: ConsoleServer
let page: Page
let problems: string[] = []

beforeAll(async () => {
  if (chromiumPath === undefined) return
  const cluster = resources.use(await testCluster({ zones: 1 }))
  kafka = cluster.client()
  server = resources.use(await startConsole({ cluster, port: 0, token: false }))
  const browser = resources.use(await launchChromium(chromiumPath))
  ;({ page, problems } = await watchedPage(browser, [server.url]))
  page.setDefaultTimeout(patiently.timeout)
})

beforeEach(({ skip }) => skip(chromiumPath === undefined, 'install chromium, or set CHROMIUM'))
afterEach(() => expect(problems.splice(0)).toEqual([]))
afterAll(() => resources.disposeAsync())

const open = (route: string) => page.goto(`${server.url}#/queues/${route}`)
const dialog = () => page.getByRole('dialog')
const press = (name: string) =>
  page.getByRole('button', { name, exact: true, disabled: false }).press('Enter')
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, patiently)
const shown = (selector = 'main') =>
  eventually(async () => (await page.locator(selector).allInnerTexts()).join('\n'))
const rows = (table: string) =>
  eventually(() => page.locator(`table[aria-label="${table}"] > tbody > tr`).allInnerTexts())

async function send(fields: Record<string, string> = {}): Promise<void> {
  for (const [label, text] of Object.entries(fields))
    await dialog().getByLabel(label, { exact: true }).fill(text)
  await dialog().locator('[type=submit][aria-disabled=false]').press('Enter')
}

async function submit(opener: string, fields: Record<string, string> = {}): Promise<void> {
  await press(opener)
  await send(fields)
  await dialog().waitFor({ state: 'detached' })
}

test("a tenant's form changes only the fields that the user has changed", async () => {
  await using queue = await kafka.queue('tenants')
  const limiter = { max: 5, duration: 60_000 }
  const acme = async () => (await queue.getGroups({ id: 'acme' })).groups[0]
  await queue.setGroup('acme', { paused: true, limiter })
  await open('tenants?tab=groups')
  await submit('Set limits of a tenant', { Id: 'acme', Concurrency: '2' })
  expect(await acme()).toMatchObject({ paused: true, limiter, concurrency: 2 })

  await rows('Tenants').toEqual([expect.stringMatching(/\t2\t5 jobs/)])
  await press('Edit acme')
  await dialog().waitFor()
  await queue.setGroup('acme', { paused: false, concurrency: 9 })
  await send({ 'Jobs per period': '' })
  await dialog().waitFor({ state: 'detached' })
  expect(await acme()).toMatchObject({ paused: false, concurrency: 9 })
  expect((await acme())?.limiter).toBeUndefined()
})

test('a form keeps the half of a rate that someone else has changed since it opened', async () => {
  const limiter = (max: number) => ({ limiter: { max, duration: 60_000 } })
  await using queue = await kafka.queue('shared', limiter(100))
  await queue.setGroup('acme', limiter(100))
  const changePeriod = async (tab: string, opener: string, meanwhile: () => Promise<unknown>) => {
    await open(`shared?tab=${tab}`)
    await press(opener)
    await dialog().waitFor()
    await meanwhile()
    await send({ Period: '2m' })
    await dialog().waitFor({ state: 'detached' })
  }
  await changePeriod('settings', 'Change limiter', () => queue.overrideSettings(limiter(5)))
  await changePeriod('groups', 'Edit acme', () => queue.setGroup('acme', limiter(5)))
  const { groups } = await queue.getGroups({ id: 'acme' })
  const merged = { limiter: { max: 5, duration: 120_000 } }
  expect([await queue.getSettings(), ...groups]).toMatchObject([merged, merged])
})

test("a job's form does not accept an emptied field, which it could not apply", async () => {
  await using queue = await kafka.queue('updates')
  await queue.add('job', 1, { jobId: 'a', attempts: 4 })
  await open('updates/jobs/a')
  await press('Update')
  await send({ Attempts: '', Priority: '5' })
  expect(await dialog().locator('input:invalid').count()).toBe(1)
  await press('Cancel')
  expect((await queue.getJob('a'))?.opts?.priority).toBeUndefined()
})

test("a tenant's period and a job's timeout are durations", async () => {
  await using queue = await kafka.queue('units')
  await queue.add('job', 1, { jobId: 'a', timeout: 90_000 })
  await open('units/jobs/a')
  await press('Update')
  expect(await dialog().locator('[name=timeout]').inputValue()).toBe('90s')
  await send({ Timeout: 'soon' })
  await shown('dialog .notice').toMatch(/timeout must be.*soon/)
  expect(problems.splice(0)).toEqual(['400 POST queues/units/job'])
  await send({ Timeout: '5m' })
  await eventually(() => queue.getJob('a')).toMatchObject({ opts: { timeout: 300_000 } })
  await open('units?tab=groups')
  await submit('Set limits of a tenant', { Id: 'acme', 'Jobs per period': '5', Period: '1h' })
  const { groups } = await queue.getGroups({ id: 'acme' })
  expect(groups).toMatchObject([{ limiter: { max: 5, duration: 3_600_000 } }])
})

test('a mistyped limit is refused, and does not remove the limit', async () => {
  await using queue = await kafka.queue('typo', { concurrency: 4 })
  await open('typo?tab=settings')
  await press('Change concurrency')
  await send({ Jobs: '1..0' })
  await shown('dialog .notice, .toast').toMatch(/concurrency/)
  expect(await queue.getSettings()).toMatchObject({ concurrency: 4 })
  await press('Cancel')
  expect(problems.splice(0)).toEqual(['400 POST queues/typo/setting'])
})

test('cancelling a job that has just completed says so', async () => {
  await using queue = await kafka.queue('late')
  await queue.add('job', 1, { jobId: 'b', delay: 3_600_000 })
  const job = await queue.add('job', 1, { jobId: 'a' })
  await open('late/jobs/a')
  await press('Cancel job')
  await using _worker = queue.worker(() => 1)
  await job.waitUntilFinished()
  await send()
  await shown('dialog').toMatch(/job a is completed: it had already finished/i)
  expect(problems.splice(0)).toEqual(['409 POST queues/late/job'])
  await open('late/jobs/b')
  await shown().toContain('delayed')
  await submit('Cancel job')
  expect(await queue.getJob('b')).toMatchObject({ state: 'cancelled' })
})

test('the Settings tab changes each setting, and no other', async () => {
  await using queue = await kafka.queue('tuned', { history: { count: 50 } })
  const overrides = async () =>
    (await queue.describeSettings()).flatMap(each => (each.source === 'override' ? each.name : []))
  await open('tuned?tab=settings')
  await submit('Change attempts')
  await submit('Change history.age', { Duration: '2d' })
  expect(await overrides()).toEqual(['history.age'])
  await submit('Change attempts', { Number: '7' })
  await submit('Change concurrency', { Jobs: '4' })
  await submit('Change limiter', { 'Jobs per period': '100', Period: '1m' })
  await submit('Change backoff', { 'First delay': '2s', 'Longest delay': '1h', Jitter: '0.5' })
  await submit('Change retention', { Duration: '7d' })
  await submit('Change deadLetterRetention', { Duration: '30d' })
  await submit('Change partitions', { Number: '2' })
  const day = 86_400_000
  expect(await queue.getSettings()).toMatchObject({
    ...{ attempts: 7, concurrency: 4, limiter: { max: 100, duration: 60_000 }, partitions: 2 },
    backoff: { type: 'exponential', delay: 2_000, maxDelay: 3_600_000, jitter: 0.5 },
    ...{ retention: 7 * day, deadLetterRetention: 30 * day, history: { age: 2 * day, count: 50 } },
  })
  await rows('Settings').toContainEqual(expect.stringMatching(/^Partitions\s.*\t2\t/))
  await submit('Change concurrency', { Jobs: '' })
  expect(await queue.getSettings()).toMatchObject({ concurrency: false })
  await submit('Change retention', { Duration: 'none' })
  expect(await queue.getSettings()).not.toHaveProperty('retention')

  for (const [name, fields, error] of [
    ['partitions', { Number: '1' }, /2 partitions/],
    ['retention', { Duration: '7' }, /retention must be/],
  ] as const) {
    await press(`Change ${name}`)
    await send(fields)
    await shown('dialog').toMatch(error)
    await press('Cancel')
  }
  expect(problems.splice(0)).toEqual(Array(2).fill(expect.stringMatching(/^40\d POST/)))
})

test('an empty signal needs consent, and the advice for a rejected one works', async () => {
  const signals = { approved: z.object({ by: z.string() }) }
  const jobs = { order: { data: z.number(), signals } }
  const approvals = defineQueue('approvals', { client: kafka, jobs, attempts: 1 })
  await using queue = await approvals.open()
  await using _worker = await approvals.worker({
    order: (_job, { step }) => step.waitForEvent('approved'),
  })
  await approvals.add('order', 1, { jobId: 'a' })
  const job = () => eventually(() => queue.getJob('a'))
  await job().toMatchObject({ state: 'suspended' })
  await open('approvals/jobs/a')
  await press('Signal')
  await send()
  await shown('dialog').toContain('Enter a value')
  await dialog().getByLabel('Send it without a value').check()
  await send()
  await shown().toMatch(/Held in replay.*send the right one\..*retry it with force\./s)
  await submit('Retry')
  await job().toMatchObject({ held: { step: 'approved' } })
  await submit('Cancel job')
  await shown().toContain('Cancelled at')
  await submit('Retry', { 'From step': 'approved' })
  await job().toMatchObject({ state: 'suspended' })
  await submit('Signal', { Name: 'approved', Value: '{"by":"al"}' })
  await job().toMatchObject({ state: 'completed', result: { by: 'al' } })
})

test("a job's page and the list count the attempts of its steps", async () => {
  await using queue = await kafka.queue('flaky', { attempts: 3, backoff: false })
  let calls = 0
  await using _worker = queue.worker((_job, { step }) =>
    step.run('charge', () => (++calls < 3 ? Promise.reject(new Error('busy')) : 'paid')),
  )
  await (await queue.add('job', 1, { jobId: 'a' })).waitUntilFinished()
  await open('flaky/jobs/a')
  await shown().toMatch(/Attempts\s+3\b/)
  await rows('Steps').toEqual([expect.stringMatching(/\t3\t.*paid/s)])
  await open('flaky?tab=completed')
  await rows('Jobs').toHaveLength(1)
  await shown('[aria-label="Jobs"] td.number').toBe('3')
})

test('retried jobs that die again return to the filtered list', async () => {
  await using queue = await kafka.queue('again')
  const mayDie = Promise.withResolvers<void>()
  let runs = 0
  await using _worker = queue.worker(async () => {
    if (++runs > 1) await mayDie.promise
    throw new UnrecoverableError('no route')
  })
  await queue.add('job', 1)
  await eventually(() => queue.getJobCounts()).toMatchObject({ dead: 1 })
  await open('again?tab=dead&search=route')
  await submit('Retry matching')
  await shown().toContain('No matches')
  mayDie.resolve()
  await rows('Jobs').toHaveLength(1)
})

test('a search finds text with quotes, backslashes or a trailing space', async () => {
  await using queue = await kafka.queue('texts')
  const texts = ['the "blue" one', 'C:\\in\\a.csv', 'al@example.org']
  await queue.addBulk(texts.map((text, i) => ({ name: `job${i}`, data: { text } })))
  await open('texts')
  for (const [i, text] of texts.entries()) {
    await page.getByRole('searchbox').fill(i === 2 ? `${text} ` : text)
    await rows('Jobs').toEqual([expect.stringContaining(`job${i}`)])
  }
})

test("a scheduler's next run has its time zone", async () => {
  await using queue = await kafka.queue('nightly')
  await queue.upsertJobScheduler('report', { pattern: '0 3 1 1 *', tz: 'Europe/Berlin' })
  await open('nightly?tab=schedulers')
  await rows('Schedulers').toEqual([expect.stringContaining('-01-01 02:00:00 UTC')])
})

test('the pages show jobs that are put off, failure jobs, and the space of dead letters', async () => {
  const putOff = () => Promise.reject(new DelayedError('1h'))
  const any = { data: z.number() }
  const jobs = { later: any, step: any, dies: any }
  const states = defineQueue('states', { client: kafka, jobs, onFailure: putOff })
  await using _worker = await states.worker({
    later: putOff,
    step: (_job, { step }) => step.run('call', putOff),
    dies: () => Promise.reject(new UnrecoverableError('no route')),
  })
  for (const name of ['later', 'step', 'dies'] as const) await states.add(name, 1, { jobId: name })
  await open('states?tab=delayed&name=later')
  await rows('Jobs').toEqual([expect.stringContaining('put off')])
  await open('states/jobs/later')
  await shown().toContain('its handler has thrown a DelayedError')
  await open('states/jobs/step')
  await rows('Steps').toEqual([expect.stringContaining('Put off until')])
  await open('states?name=klamm.onFailure')
  await page.getByRole('link', { name: /^states:onFailure/ }).press('Enter')
  await shown().toMatch(/Calls onFailure for\s+dies\n/)
  await open('states?tab=settings')
  await shown().toMatch(/Size of the dead letters\s+[1-9].*\nResults kept for flows\s+0 B/)
})
