// The charts of a queue and the verdict that it is stuck, in Chromium. The console starts only
// after the jobs have run, and after the leader of the queue has been replaced.

import type { Cluster } from '@klamm/cluster'
import { startConsole } from '@klamm/console'
import { Queue as BullQueue, Worker as BullWorker } from 'bullmq'
import { klammBackend } from 'klamm/bullmq'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, viewport, watchedPage } from './browser.ts'

const markup = '<img src="x" onerror="alert(1)">'
const report = 'reports.monthly.invoices.for.all.customers.of.the.region.generate.'
const formats = ['csv', 'doc', 'pdf', 'txt', 'xls', 'xml']
/** The worker must keep its jobs when the clock advances. */
const config = {
  'group.share.max.record.lock.duration.ms': 3_600_000,
  'group.share.record.lock.duration.ms': 3_600_000,
}
const patient = { timeout: 60_000 }

const resources = new AsyncDisposableStack()
let cluster: Cluster
let page: Page
let root: string
let problems: string[] = []
let metricsOfFirstLeader: string

const jobs = (name: string, length: number) => Array.from({ length }, () => ({ name, data: 1 }))

beforeAll(async () => {
  if (chromiumPath === undefined) return
  cluster = resources.use(await testCluster({ config }))
  const kafka = cluster.client()
  const mail = await kafka.queue('mail', { attempts: 1 })
  await mail.addBulk([...jobs('send', 30), ...jobs(markup, 4)])
  const worker = mail.worker(({ name }) => name === 'send' || Promise.reject(new Error('refused')))
  const counts = () => mail.getSummary().then(summary => summary.counts)
  await vi.waitFor(
    async () => expect(await counts()).toMatchObject({ completed: 30, dead: 4 }),
    patient,
  )
  await worker.close()
  metricsOfFirstLeader = await cluster.metrics()
  const [, leader] =
    /^klamm_queue_job_events_total\{broker="(\d+)"/m.exec(metricsOfFirstLeader) ?? []
  await cluster.restart(Number(leader))

  const backend = klammBackend(kafka)
  const bull = new BullQueue('bull', { connection: {} }, backend)
  await bull.addBulk(jobs('resize', 3))
  const bullWorker = new BullWorker('bull', async () => {}, { connection: {} }, backend)
  await vi.waitUntil(async () => (await bull.getCompletedCount()) === 3, patient)
  await Promise.all([bullWorker.close(), bull.close()])

  const reports = await kafka.queue('reports', { attempts: 1 })
  await reports.addBulk([...formats.flatMap(each => jobs(report + each, 3)), ...jobs('rare', 1)])
  const reporter = reports.worker(({ name }) => name !== 'rare' || Promise.reject(new Error('no')))
  await vi.waitFor(
    async () =>
      expect((await reports.getSummary()).counts).toMatchObject({ completed: 18, dead: 1 }),
    patient,
  )
  await reporter.close()

  const hung = await kafka.queue('hung')
  await hung.addBulk(jobs('call', 250))
  const released = Promise.withResolvers<void>()
  const hanging = hung.worker(() => released.promise, { concurrency: 2 })
  resources.defer(() => Promise.all([hanging.close(), released.resolve()]).then(() => {}))
  await vi.waitUntil(async () => (await hung.getJobCounts()).active === 2, patient)
  const roomy = await kafka.queue('roomy')
  await roomy.addBulk(jobs('call', 3))
  const partly = roomy.worker(() => released.promise, { concurrency: 10 })
  resources.defer(() => Promise.all([partly.close(), released.resolve()]).then(() => {}))
  await vi.waitUntil(async () => (await roomy.getJobCounts()).active === 3, patient)
  await cluster.clock.advance('8m')

  const server = resources.use(await startConsole({ cluster, port: 0 }))
  root = server.url.replace(/\?.*/, '')
  const browser = resources.use(await launchChromium(chromiumPath))
  ;({ page, problems } = await watchedPage(browser, [root]))
  await page.goto(server.url)
})

beforeEach(({ skip }) => skip(chromiumPath === undefined, 'install chromium, or set CHROMIUM'))
afterEach(() => expect(problems.splice(0)).toEqual([]))
afterAll(() => resources.disposeAsync())

const legendOf = (title: string) =>
  page.getByRole('region', { name: title, exact: true }).locator('.legend > span').allTextContents()

test('handlers that hang get one verdict on the overview, the list, the page and elsewhere', async () => {
  const verdict = /stuck: no progress/i
  const finding = page.getByRole('listitem').filter({ hasText: verdict })
  expect(await finding.textContent()).toMatch(/^hung.*248 jobs cannot start/)
  await page.goto(`${root}#/queues`)
  const rows = page.getByRole('row')
  expect(await rows.filter({ hasText: verdict }).textContent()).toMatch(/^hung/)
  expect(await rows.filter({ hasText: 'BullMQ' }).textContent()).toMatch(/^bull/)
  await page.getByRole('link', { name: 'hung' }).press('Enter')
  expect(await page.getByRole('alert').textContent()).toMatch(verdict)
  const { out } = await klamm('queue', 'list', '--json', '-b', `${cluster.bootstrapServers}`)
  expect(out.match(/"label":"[^"]*"/g)).toEqual(['"label":"no progress"'])
  expect((await cluster.metrics()).match(/^klamm_queue_stuck_jobs.*/gm)).toEqual([
    expect.stringMatching(/topic="hung".*reason="hanging"\} 248$/),
  ])
})

test('with only queues, the first screen is about them, and fits a phone', async ({
  onTestFinished,
}) => {
  await page.setViewportSize({ width: 360, height: 600 })
  onTestFinished(() => page.setViewportSize(viewport))
  await page.goto(`${root}#/overview`)
  await page.getByText('4 queues need attention.').waitFor()
  await expect.poll(() => legendOf('Backlog'), patient).toContain('hung 248')
  await expect
    .poll(() => page.locator('body').innerText(), patient)
    .not.toMatch(/healthy|topic|partition|broker|replica|consumer|offset/i)
  const dead = await page.getByRole('columnheader', { name: 'Dead' }).boundingBox()
  expect(dead && dead.x + dead.width).toBeLessThanOrEqual(360)
  const finding = page.getByRole('listitem').filter({ hasText: '3 jobs without progress' })
  await finding.getByRole('link', { name: 'roomy' }).press('Enter')
  await page.getByText('Jobs may be hanging.').waitFor()
  await page.getByRole('link', { name: 'Cluster', exact: true }).press('Enter')
  await page.getByText('Brokers up').waitFor()
  await page.getByRole('link', { name: 'Topics', exact: true }).waitFor()
})

test('the charts are full when they are first opened, by job name', async () => {
  await page.goto(`${root}#/queues/mail?tab=charts`)
  await page.getByRole('img', { name: 'Running time chart' }).waitFor()
  expect(await legendOf('Added')).toEqual(['send 30', `${markup} 4`])
  expect(await legendOf('Completed')).toEqual(['send 30', `${markup} 0`])
  expect(await legendOf('Failed')).toEqual(['send 0', `${markup} 4`])
  expect((await legendOf('Waiting time')).join()).toMatch(/^p50 [\d.]+ m?s,p99 [\d.]+ m?s$/)
  await page.getByLabel('Period').selectOption('week')
  await page.getByText('Jobs added, per 4 h').waitFor()
  await page.getByRole('link', { name: markup }).press('Enter')
  await expect.poll(() => legendOf('Died'), patient).toEqual([`${markup} 4`])
  await page.goto(`${root}#/queues/bull?tab=charts`)
  await expect.poll(() => legendOf('Completed'), patient).toEqual(['resize 3'])
})

test('among many long names, each is told apart, also on a phone, and one that fails has a line', async ({
  onTestFinished,
}) => {
  await page.setViewportSize({ width: 360, height: 600 })
  onTestFinished(() => page.setViewportSize(viewport))
  await page.goto(`${root}#/queues/reports?tab=charts`)
  const busiest = formats.slice(0, 5).map(each => `${report}${each} 3`)
  await expect.poll(() => legendOf('Added'), patient).toEqual([...busiest, 'all others 4'])
  expect(await legendOf('Died')).toContain('rare 1')
  await expect.poll(() => page.evaluate('document.documentElement.scrollWidth'), patient).toBe(360)
  await page.getByRole('link', { name: 'rare' }).press('Enter')
  await expect.poll(() => legendOf('Added'), patient).toEqual(['rare 1'])
  await expect.poll(() => page.evaluate('scrollY'), patient).toBe(0)
})

test('a chosen name without figures stays chosen, and does not show those of all names', async () => {
  await page.goto(`${root}#/queues/reports?tab=charts&jobName=%22gone%22`)
  await page.getByText('No figures for this name').waitFor()
  expect(await page.getByRole('combobox', { name: 'Job name' }).inputValue()).toBe('"gone"')
  expect(await legendOf('Added')).toEqual([])
})

test('only the leader that has run a job counts it in the metrics', async () => {
  const of = (metrics: string, name: string, label: string) =>
    metrics
      .split('\n')
      .filter(line => line.startsWith(`klamm_queue_job_${name}{`))
      .filter(line => line.includes('name="send"') && line.includes(label))
      .map(line => Number(line.split(' ').at(-1)))
  expect(of(metricsOfFirstLeader, 'events_total', 'completed')).toEqual([30])
  expect(of(metricsOfFirstLeader, 'waiting_seconds_count', '')).toEqual([30])
  expect(of(metricsOfFirstLeader, 'running_seconds_bucket', 'le="3000"')).toEqual([30])
  expect(of(await cluster.metrics(), 'events_total', 'completed')).toEqual([])
})

test('a job is found by its id, a scheduler is paused, and an override is cleared', async () => {
  const queue = await cluster.client().queue('mail')
  await queue.add('send', 1, { jobId: markup, delay: '1d' })
  await queue.upsertJobScheduler(markup, { pattern: '0 8 1 1 *' })
  await queue.overrideSettings({ attempts: 7 })
  const press = (name: string) => page.getByRole('button', { name, exact: true }).press('Enter')
  await page.goto(`${root}#/queues?tab=job`)
  await page.getByRole('searchbox', { name: 'Job id' }).fill(markup)
  await page.getByRole('link', { name: markup }).press('Enter')
  await page.getByRole('heading', { name: markup }).waitFor()
  await page.goto(`${root}#/queues?tab=schedulers`)
  await press(`Pause ${markup}`)
  await press('Pause')
  await page.getByRole('button', { name: `Resume ${markup}` }).waitFor()
  await page.goto(`${root}#/queues/mail?tab=settings`)
  await press('Clear the override of attempts')
  await press('Clear override')
  await expect.poll(() => queue.getSettings(), patient).toMatchObject({ attempts: 1 })
})
