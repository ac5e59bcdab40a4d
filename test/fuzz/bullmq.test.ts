// BullMQ's commands and queries against a real store, with a few ids so that they meet, and with
// odd values anywhere. The broker must answer each, and its counts must stay right.

import { type Random, seededRandom } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { AlterJobs, DescribeJobs, errorNameOf } from '@klamm/protocol'
import {
  type BullmqCommands,
  type BullmqOverview,
  type BullmqQueries,
  bullmqStates,
  childSets,
} from '@klamm/protocol/bullmq'
import { jobParts, jobStates } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import type { KlammBackend } from '../../packages/client/src/bullmq/backend.ts'
import { Application, obliterate } from '../simulation/bullmq/calls.ts'
import { add, base64, StoreCluster } from '../simulation/jobs/store-cluster.ts'
import { RawConnection } from '../simulation/raw/raw-connection.ts'
import { distorted } from './odd-values.ts'

const requestCount = 1_500

type Bodies<Table extends { [N in keyof Table]: unknown[] }> = {
  [N in keyof Table]: () => Table[N][0]
}

/** The jobs that the latest responses have carried. */
const claimed: string[] = []

function valuesOf(random: Random, now: number) {
  const id = () => random.pick(['a', 'b', 'c', 'd', 'e', '1', '2', `repeat:s:${now}`])
  const flag = () => random.chance(0.5)
  const maybe = <T>(value: T) => (random.chance(0.3) ? value : undefined)
  const ms = () => random.pick([0, 1, 50, 5_000])
  const [topic, data] = [() => random.pick(['b', 'b', 'c']), base64('1')]
  const parent = (of = topic()) => {
    const onFailure = flag()
      ? random.pick(['fail', 'continue', 'ignore', 'remove'] as const)
      : undefined
    return { topic: of, id: id(), queue: of, childQueue: 'b', onFailure }
  }
  const job = () => ({
    ...{ id: id(), name: '', data, options: '{}', timestamp: now, delay: maybe(ms()) },
    ...{ priority: maybe(2), lifo: flag(), parent: maybe(parent()), mayAdopt: flag() },
    schedulerId: maybe('s'),
    deduplication: maybe({
      ...{ id: 'k', ttl: maybe(ms()), extend: flag() },
      ...{ replace: flag(), reschedule: flag(), keepLastIfActive: flag() },
    }),
  })
  const held = () => ({
    id: maybe(id()) ?? claimed.pop() ?? id(),
    token: random.pick(['t', 't', '0', 'u']),
  })
  const limiter = maybe({ max: 5, duration: 10 })
  const claimer = () => ({ worker: 'w', token: 't', lockMs: maybe(ms()) ?? 5_000, limiter })
  const ending = () => ({
    ...held(),
    now,
    failure: maybe({ reason: 'x' }),
    claimer: maybe(claimer()),
  })
  const finished = () => random.pick(['completed', 'failed'] as const)
  return { id, flag, maybe, ms, topic, data, parent, job, held, claimer, ending, finished }
}

function commandsOf(random: Random, now: number): Partial<Bodies<BullmqCommands>> {
  const { id, flag, maybe, ms, topic, data, parent, job, held, claimer, ending, finished } =
    valuesOf(random, now)
  const next = { options: '{}', at: now }
  const node = () => ({ topic: topic(), job: { ...job(), parent: parent() }, hasChildren: flag() })
  const past = { token: id(), keepMs: 1, attemptsMade: 1, attemptsStarted: 1, failedOn: maybe(now) }
  const keep = () => ({ count: maybe(random.below(3)), age: maybe(0), limit: maybe(1) })
  const scheduler = { id: 's', name: '', data, options: '{}', every: maybe(100), offset: maybe(1) }
  return {
    add: () => ({
      job: { ...job(), id: maybe(id()) },
      past: maybe({ ...past, completed: maybe({ on: now, result: data }) }),
    }),
    importQueue: () => ({ keepMs: 1, lastId: random.below(50), limiter: maybe([1, 1] as const) }),
    importKey: () => ({ id: 'k', jobId: id(), ttl: 50 }),
    flow: () => ({ nodes: [{ ...node(), job: job() }, node(), node(), node()] }),
    claim: () => ({ now, claimer: claimer() }),
    finish: () => {
      const result = flag() ? data : undefined
      return { ...ending(), result, attempts: 1, keep: maybe(keep()), dataPoints: maybe(3) }
    },
    delay: () => ({ ...ending(), delay: ms() }),
    retry: ending,
    release: held,
    waitForChildren: () => ({ ...held(), child: maybe('b:a') }),
    extend: () => ({ locks: [held(), held()], ms: ms() }),
    sweep: () => ({ maxStalls: 1, intervalMs: 1, cursor: maybe('a') }),
    revive: () => ({ id: id(), state: finished(), resetsMade: flag() }),
    reviveAll: () => ({ state: maybe('delayed' as const) ?? finished(), count: 2, until: now }),
    promote: () => ({ id: id() }),
    changeDelay: () => ({ id: id(), now, delay: ms() }),
    changePriority: () => ({ id: id(), priority: random.below(3), lifo: flag() }),
    updateData: () => ({ id: id(), data: base64('"longer"') }),
    progress: () => ({ id: id(), value: data }),
    log: () => ({ id: id(), text: 'line', keep: maybe(1) }),
    remove: () => ({ id: id(), children: random.pick(['keep', 'remove', 'ask'] as const) }),
    removeUnprocessedChildren: () => ({ id: id() }),
    detach: () => ({ id: id() }),
    clean: () => ({ state: random.pick(bullmqStates), limit: 1, until: now, cursor: maybe('w') }),
    obliterate: () => ({ force: flag() }),
    pause: () => ({ isPaused: random.chance(0.1) }),
    setMeta: () => ({ fields: [[random.pick(['max', 'opts.maxLenEvents']), maybe('9') ?? null]] }),
    holdLimiter: () => ({ ms: maybe(1) ?? 0 }),
    removeDeduplication: () => ({ id: 'k' }),
    setScheduler: () => ({ now, scheduler, next }),
    advanceScheduler: () => ({ now, id: 's', after: id(), next }),
    removeScheduler: () => ({ id: 's' }),
    publish: () => ({ fields: ['event', 'x'], keep: maybe(5) }),
    trimEvents: () => ({ keep: 5 }),
  }
}

function operationOf(random: Random, now: number): unknown {
  const { id, maybe } = valuesOf(random, now)
  if (random.chance(0.15)) {
    const [op, state] = [
      random.pick(['cancel', 'remove', 'retry', 'promote']),
      random.pick(jobStates),
    ]
    return random.pick([
      { op, id: id() },
      { op, id: id() },
      add(id(), { runAt: maybe(now + 50), rules: maybe({ priority: -1, group: 'g' }) }),
      { op: 'update', id: id(), runAt: maybe(now + 50), rules: maybe({ priority: 1 }) },
      { op: 'bulk', action: random.pick(['retry', 'remove']), state },
    ])
  }
  const commands = commandsOf(random, now)
  const common = ['add', 'claim', 'finish', 'flow'] as const
  const name = random.pick(
    random.chance(0.5) ? common : (Object.keys(commands) as (typeof common)[0][]),
  )
  return { op: 'bullmq', command: { do: name, ...commands[name]?.() } }
}

function queryOf(random: Random, now: number): unknown {
  const { id, flag, maybe, finished } = valuesOf(random, now)
  const [slice, state] = [{ skip: random.below(2), limit: 5 }, random.pick(bullmqStates)]
  const queries: Bodies<BullmqQueries> = {
    job: () => ({ id: id() }),
    state: () => ({ id: id() }),
    overview: () => ({}),
    outbox: () => ({}),
    priority: () => ({ priority: 2 }),
    range: () => ({ ...slice, state, isBack: flag(), before: maybe(now), cursor: maybe('x') }),
    logs: () => ({ ...slice, id: id() }),
    children: () => ({ ...slice, id: id(), set: random.pick(childSets), key: maybe('b:a') }),
    deduplicated: () => ({ id: 'k' }),
    scheduler: () => ({ id: 's' }),
    metrics: () => ({ state: finished() }),
  }
  const [get, body] = random.pick(Object.entries(queries))
  const waiter = { client: 'c', waitMs: 1 }
  const wait = random.pick([
    { for: 'job', ...waiter, before: now },
    { for: 'events', ...waiter, after: random.pick(['0', `${now}-1`, '9'.repeat(16)]) },
    { for: 'delivery', ...waiter, sequence: now, topics: ['c'] },
    { for: 'present', process: 'p', clients: [{ id: 'w', name: '', concurrency: 1 }] },
  ])
  return random.pick([
    { op: 'bullmq', queries: [{ get, ...body() }] },
    { op: 'bullmqWait', wait },
    { op: 'list', state: random.pick(jobStates), limit: 5, parts: jobParts },
  ])
}

/** Empties the queue too, because odd values soon pause or limit it for good. */
async function checkCounts(site: StoreCluster, queue: KlammBackend, topic: string): Promise<void> {
  const ask = site.ask({ op: 'bullmq', queries: [{ get: 'overview' }] }, topic)
  const { counts } = (await ask)[0] as BullmqOverview
  const lists = await site.settle(queue.getRanges([...bullmqStates], 0, -1))
  expect(lists.map(ids => new Set(ids).size)).toEqual(bullmqStates.map(state => counts[state]))
  await site.settle(obliterate(queue))
  const { retrying } = await site.ask({ op: 'summary' }, topic)
  expect([await site.counts(topic), retrying]).toEqual([{}, 0])
}

test.each(seeds(1, 0))(
  'a BullMQ queue answers odd and invalid requests, and its counts equal its lists (seed %i)',
  async seed => {
    const site = await StoreCluster.start()
    const app = new Application(site.world.node('app').start(), [1])
    const queues = ['b', 'c'].map(topic => [app.open(topic), topic] as const)
    await site.settle(Promise.all(queues.map(([queue]) => queue.setName('keeps the topic'))))
    const random = seededRandom(`bullmq${seed || ''}`)
    const { signal } = new AbortController()
    const opening = RawConnection.open(app.env.network, site.cluster.address(1), signal)
    const connection = await site.settle(opening)
    const errors = new Set<string>()
    for (let i = 1; i <= requestCount; i++) {
      const isQuery = random.chance(0.2)
      const operations = () => [1, 2, 3, 4].map(() => operationOf(random, app.now))
      const given = isQuery ? queryOf(random, app.now) : { operations: operations() }
      const text = JSON.stringify(distorted(random, given, random.pick([0, 0, 0.03, 0.1])))
      const request = {
        topic: i % 40 < 30 ? 'b' : 'c',
        partitionIndex: 0,
        body: Buffer.from(text),
        data: [],
      }
      const sent = connection.request(isQuery ? DescribeJobs : AlterJobs, 0, request)
      const response = await site.settle(sent).catch(error => {
        throw new Error(`no response to ${text}`, {
          cause: site.cluster.failures[0]?.error ?? error,
        })
      })
      errors.add(errorNameOf(response.errorCode))
      const found = `${Buffer.from(response.body)}`.matchAll(
        /"claimed":\{"job":\{"id":"([^"\\]*)"/g,
      )
      for (const [, id = ''] of found) claimed.push(id, id)
      if (i % 100 > 0) continue
      await site.runFor(100)
      for (const [queue, topic] of queues) await checkCounts(site, queue, topic)
    }
    await site.runFor(60_000)
    expect(site.cluster.failures).toEqual([])
    expect([...errors]).toContain('INVALID_REQUEST')
    expect([...errors]).not.toContain('UNKNOWN_SERVER_ERROR')
    const { totals } = await site.ask({ op: 'summary' }, 'b')
    expect(totals.completed).toBeGreaterThan(requestCount / 100)
  },
)
