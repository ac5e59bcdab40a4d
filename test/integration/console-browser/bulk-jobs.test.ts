// Each action on the jobs of a queue, in Chromium, with a filter set: it says how many jobs it
// changes, and leaves the others.

import { readFile } from 'node:fs/promises'
import { type JobFilter, type Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { type ConsoleServer, startConsole } from '@klamm/console'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, watchedPage } from './browser.ts'

const markup = '<img src="x" onerror="alert()">'
const patiently = { timeout: 60_000, interval: 100 }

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
})

beforeEach(({ skip }) => skip(chromiumPath === undefined, 'install chromium, or set CHROMIUM'))
afterEach(() => expect(problems.splice(0)).toEqual([]))
afterAll(() => resources.disposeAsync())

const open = (route: string) => page.goto(`${server.url}#/queues/${route}`)
const dialog = () => page.getByRole('dialog')
const button = (name: string) => page.getByRole('button', { name, exact: true, disabled: false })
const rows = (table: string) =>
  expect.poll(
    () => page.locator(`table[aria-label="${table}"] > tbody > tr`).allInnerTexts(),
    patiently,
  )

/** Opens a dialog, and waits for the button that has the count. */
async function ask(opener: string, counted: string): Promise<void> {
  await button(opener).press('Enter')
  await button(counted).waitFor()
}

async function confirm(counted: string): Promise<void> {
  await dialog().getByRole('button', { name: counted, exact: true }).press('Enter')
  await dialog().waitFor({ state: 'detached' })
}

async function act(opener: string, counted: string): Promise<void> {
  await ask(opener, counted)
  await confirm(counted)
}

async function ids(queue: Queue, filter: JobFilter = {}): Promise<string[]> {
  return (await queue.getJobs({ ...filter, limit: 1_000 })).jobs.map(({ id }) => id).sort()
}

/** An id is the tenant, the name and a number. */
function add(queue: Queue, jobIds: string, opts = {}) {
  const jobs = jobIds.split(' ').map(jobId => {
    const [group, name = ''] = jobId.split('-')
    return { name, data: null, opts: { ...opts, jobId, group } }
  })
  return queue.addBulk(jobs)
}

/** Adds a job for each error, and lets it die of that. */
async function kill(queue: Queue, errors: Record<string, string>): Promise<void> {
  const dead = (await queue.getJobCounts()).dead + Object.keys(errors).length
  await queue.addBulk(Object.keys(errors).map(jobId => ({ name: 'job', data: 1, opts: { jobId } })))
  await using _worker = queue.worker(({ id }) => {
    const cause = Object.assign(new Error('no route'), { code: 'EHOSTUNREACH' })
    throw new UnrecoverableError(errors[id] ?? '', errors[id] === 'fetch failed' ? { cause } : {})
  })
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ dead })
}

test("removing a tenant's jobs leaves other tenants, and jobs that come after the count", async () => {
  await using queue = await kafka.queue('tenants', { partitions: 2 })
  await add(queue, 'acme-mail-1 acme-sms-2 beta-mail-3 gamma-sms-4')
  await add(queue, 'acme-mail-5', { delay: 3_600_000 })
  await open('tenants?group=acme')
  await ask('Pause tenant', 'Pause')
  await confirm('Pause')
  const { groups } = await queue.getGroups()
  expect(groups.filter(({ paused }) => paused)).toMatchObject([{ id: 'acme' }])

  await ask('Remove matching', 'Remove 3 jobs')
  expect(await dialog().textContent()).toMatch(/Tenant\s*acme\s*Jobs\s*2\swaiting, 1\sdelayed/)
  await add(queue, 'acme-mail-6')
  await confirm('Remove 3 jobs')
  expect(await ids(queue)).toEqual(['acme-mail-6', 'beta-mail-3', 'gamma-sms-4'])

  await open('tenants?tab=waiting')
  await ask('Remove all', 'Remove 3 jobs')
  expect(await dialog().textContent()).toContain('applies to the whole queue')
  await add(queue, 'beta-mail-7')
  await confirm('Remove 3 jobs')
  expect(await ids(queue)).toEqual(['beta-mail-7'])
})

test('promoting and cancelling apply to the name, search and state that are shown', async () => {
  await using queue = await kafka.queue('delays')
  await add(queue, 'acme-mail-1 acme-sms-2 beta-mail-3 beta-sms-4', { delay: 3_600_000 })
  await open('delays?tab=delayed&name=mail')
  await act('Promote matching', 'Promote 2 jobs')
  expect(await ids(queue, { state: 'waiting' })).toEqual(['acme-mail-1', 'beta-mail-3'])
  await open('delays?tab=waiting&search=beta')
  await act('Cancel matching', 'Cancel 1 job')
  expect(await ids(queue, { state: 'cancelled' })).toEqual(['beta-mail-3'])

  await open('delays?tab=delayed&search=sms')
  await ask('Remove matching', 'Remove 2 jobs')
  await queue.promote('acme-sms-2')
  await button('Remove 2 jobs').press('Enter')
  await dialog().getByText('Removed 1, failed 0, skipped 1.').waitFor()
  expect(await ids(queue)).toEqual(['acme-mail-1', 'acme-sms-2', 'beta-mail-3'])
})

test('dead jobs are grouped by error, and exported, removed and retried by it', async () => {
  const name = 'dying'
  await using queue = await kafka.queue(name)
  const users = { a: `no user 1 ${markup}`, b: `no user 22 ${markup}`, c: `no user 3 ${markup}` }
  await kill(queue, { ...users, d: 'fetch failed', e: 'fetch failed', f: 'full' })
  const dead = async () => (await queue.deadLetters.list()).map(({ id }) => id).sort()
  await open(`${name}?tab=dead`)
  await rows('Errors').toEqual([
    expect.stringMatching(/^3\s+UnrecoverableError: no user \* <img/),
    expect.stringMatching(/^2\s.*fetch failed, caused by Error: no route \(EHOSTUNREACH\)/),
    expect.stringMatching(/^1\s.*full/),
  ])
  await page.getByRole('link', { name: 'no user *' }).press('Enter')
  await ask('Export matching', 'Export 3 jobs')
  const [download] = await Promise.all([page.waitForEvent('download'), confirm('Export 3 jobs')])
  const lines = (await readFile(await download.path(), 'utf8')).trimEnd().split('\n')
  const exported = lines.map(line => JSON.parse(line)).map(({ id, data }) => `${id} ${data}`)
  expect(exported.sort()).toEqual(['a 1', 'b 1', 'c 1'])

  await page.getByLabel('Select b', { exact: true }).press('Space')
  await act('Remove 1 selected', 'Remove 1 job')
  expect(await dead()).toEqual(['a', 'c', 'd', 'e', 'f'])
  await ask('Remove matching', 'Remove 2 jobs')
  await kill(queue, { g: `no user 4 ${markup}` })
  await confirm('Remove 2 jobs')
  expect(await dead()).toEqual(['d', 'e', 'f', 'g'])

  await open(`${name}?tab=dead&search=EHOSTUNREACH`)
  await act('Retry matching', 'Retry 2 jobs')
  expect(await dead()).toEqual(['f', 'g'])
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ waiting: 2 })
})

test('removing the jobs with one status leaves those with another', async () => {
  await using queue = await kafka.queue('statuses')
  await kill(queue, { a: 'status 429 for 1', b: 'status 401 for 2', c: 'status 401 for 3' })
  await open('statuses?tab=dead')
  await page.getByRole('link', { name: 'status 401 for *' }).press('Enter')
  await ask('Remove matching', 'Remove 2 jobs')
  expect(await dialog().textContent()).toContain('2 with UnrecoverableError: status 401 for *')
  await confirm('Remove 2 jobs')
  expect(await ids(queue)).toEqual(['a'])
})

test('the dialog names the jobs that die with the removed ones', async () => {
  await using queue = await kafka.queue('parts')
  const { jobs } = await kafka.addFlow([
    { ref: 'a', queue: 'parts', data: 1 },
    { ref: 'b', queue: 'parts', data: 2 },
    { ref: 'sum', queue: 'parts', dependsOn: ['a', 'b'] },
  ])
  await add(queue, 'acme-mail-1')
  await open('parts?tab=waiting')
  await ask('Remove all', 'Remove 3 jobs')
  expect(await dialog().textContent()).toContain('Other jobs depend on 2 of these')
  expect(await dialog().getByRole('listitem').allTextContents()).toEqual([
    `${jobs.sum.id} in parts`,
  ])
  await confirm('Remove 3 jobs')
  await expect.poll(() => ids(queue, { state: 'dead' }), patiently).toEqual([jobs.sum.id])
})

test('a change that takes several requests is stopped, and continued', async () => {
  await using queue = await kafka.queue('long')
  await add(queue, 'acme-mail-1 acme-mail-2 beta-mail-3')
  await open('long?group=acme')
  await ask('Remove matching', 'Remove 2 jobs')
  // The first response is that of a server which has run out of time before the first job.
  const stopped = Promise.withResolvers<void>()
  const json = { done: 0, failed: 0, reason: null, cursor: btoa('[0,0]'), interruption: null }
  await page.route('**/bulk', route => stopped.promise.then(() => route.fulfill({ json })), {
    times: 1,
  })
  await button('Remove 2 jobs').press('Enter')
  await button('Stop').press('Enter')
  stopped.resolve()
  await dialog().getByText('Stopped. Removed 0, failed 0, left 2.').waitFor()
  expect(await ids(queue)).toHaveLength(3)
  await confirm('Continue')
  expect(await ids(queue)).toEqual(['beta-mail-3'])
})

test('a suspended job shows its step, and no error that it has got past', async () => {
  await using queue = await kafka.queue('steps', { backoff: false })
  let failures = 0
  queue.worker(async (_job, { step }) => {
    await step.run('charge', () => (++failures > 3 ? 1 : Promise.reject(new Error('declined'))))
    await step.waitForEvent(markup)
  })
  const { id } = await queue.add('order', null)
  await expect.poll(() => queue.getJob(id), patiently).toMatchObject({ state: 'suspended' })
  await open('steps?tab=suspended')
  await rows('Jobs').toEqual([expect.stringContaining(`event ${markup} began `)])
  expect(await page.locator('main').textContent()).not.toMatch(/failed|declined/)
})
