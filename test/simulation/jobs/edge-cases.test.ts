// Rare situations of a job store, each in its smallest form.

import { AlterJobs, BatchBuilder, DescribeJobs, errorCodes, Produce } from '@klamm/protocol'
import type {
  ClaimedJob,
  FlowNode,
  JobAction,
  JobOperation,
  JobOutcome,
  JobState,
} from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import { batchesOf } from '../checkers/log-reading.ts'
import { RawConnection } from '../raw/raw-connection.ts'
import { add, base64, StoreCluster } from './store-cluster.ts'

const many = (count: number, prefix = 'j') =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`)

function node(id: string, dependsOn: number[] = []): FlowNode {
  return { ref: id, topic: 'q', partition: 0, dependsOn, job: { id, name: id, data: null } }
}

const pair: JobOperation = { op: 'flow', id: 'f', nodes: [node('first'), node('second', [0])] }

async function completeOne(site: StoreCluster, result = base64('done')): Promise<void> {
  const [{ claim }] = (await site.claim('w', { capacity: 1 })).jobs as [ClaimedJob]
  await site.claim('w', { outcomes: [{ claim, is: 'completed', result }] })
}

test('a job that was cancelled while its dependency ran can be retried', async () => {
  const site = await StoreCluster.start()
  await site.alter([pair, { op: 'cancel', id: 'second' }])
  await completeOne(site)
  await site.alter([{ op: 'retry', id: 'second' }])
  expect(await site.counts()).toEqual({ completed: 1, waiting: 1 })
})

test('a job of a flow is not delayed by a clock that was ahead when it was added', async () => {
  const site = await StoreCluster.start()
  site.cluster.node(1).setWallOffset(3_600_000)
  await site.alter([pair])
  site.cluster.node(1).setWallOffset(0)
  await completeOne(site)
  expect(await site.counts()).toEqual({ completed: 1, waiting: 1 })
})

test('a signal counts as kept where its own copy has arrived first', async () => {
  const site = await StoreCluster.start()
  const signal = { op: 'signal', id: 'later', name: 'paid', value: base64('1'), at: 1 } as const
  expect(await site.alter([signal, signal, { ...signal, at: 2 }])).toEqual(['kept', 'kept', false])
})

const debounced: JobOperation = {
  op: 'add',
  job: { id: 'y', name: 'y', data: null, debounce: { waitMs: 0 } },
}

async function startDebounced(site: StoreCluster): Promise<JobOutcome> {
  await site.alter([debounced])
  const [{ claim }] = (await site.claim('w', { capacity: 1 })).jobs as [ClaimedJob]
  return { claim, is: 'completed' }
}

test('a debounced job is not delayed by a clock that was ahead when it was added', async () => {
  const site = await StoreCluster.start()
  const outcome = await startDebounced(site)
  site.cluster.node(1).setWallOffset(3_600_000)
  await site.alter([debounced])
  site.cluster.node(1).setWallOffset(0)
  await site.claim('w', { capacity: 0, outcomes: [outcome] })
  expect(await site.counts()).toEqual({ completed: 1, waiting: 1 })
})

test('a debounced job does not stay blocked after a plain add has taken its id', async () => {
  const site = await StoreCluster.start()
  const outcome = await startDebounced(site)
  await site.alter([debounced, { op: 'add', job: { id: 'y', name: 'y', data: null } }, debounced])
  await site.claim('w', { capacity: 0, outcomes: [outcome] })
  expect(await site.counts()).toEqual({ completed: 1, waiting: 1 })
})

/** Counts, and returns a function that changes the counted jobs. Both give their number. */
async function counted(site: StoreCluster, states: JobState[], action: JobAction = 'remove') {
  await site.runFor(5)
  const { counts, mark } = await site.ask({ op: 'count', selection: { states } })
  await site.runFor(5)
  return async () => {
    const [result] = await site.alter([{ op: 'change', action, selection: { states, mark } }])
    return [Object.values(counts).reduce((a, b) => a + b), (result as { done: number }).done]
  }
}

test('a change spares the successor that it releases itself', async () => {
  const site = await StoreCluster.start()
  const { claim } = await startDebounced(site)
  await site.claim('w', { outcomes: [{ claim, is: 'failed', error: 'no' }] })
  await site.alter([{ op: 'update', id: 'y', runAt: site.wallMs + 60_000 }, debounced])
  expect(await site.counts()).toEqual({ delayed: 1, blocked: 1 })
  expect(await (await counted(site, ['waiting', 'delayed']))()).toEqual([1, 1])
  expect(await site.counts()).toEqual({ waiting: 1 })
})

test('a change spares jobs that were blocked, finished or running when it counted', async () => {
  const site = await StoreCluster.start()
  await site.alter([pair, add('running'), add('retried'), { op: 'cancel', id: 'retried' }])
  const [first] = (await site.claim('w', { capacity: 2 })).jobs as [ClaimedJob]
  await site.alter([add('due', { runAt: site.wallMs + 500 })])
  const change = await counted(site, ['waiting', 'delayed'])
  await site.claim('w', { outcomes: [{ claim: first.claim, is: 'completed' }] })
  await site.alter([{ op: 'retry', id: 'retried' }])
  site.disconnect('w')
  await site.runFor(60_000)
  expect(await change()).toEqual([1, 1])
  expect(await site.counts()).toEqual({ completed: 1, waiting: 3 })
})

test('a cancellation of waiting and running jobs spares those that come due', async () => {
  const site = await StoreCluster.start()
  const runAt = site.wallMs + 1_000
  await site.alter([add('counted'), add('started', { runAt }), add('due', { runAt }), add('again')])
  await site.alter([{ op: 'update', id: 'again', runAt }])
  const change = await counted(site, ['waiting', 'active'], 'cancel')
  await site.runFor(2_000)
  await site.claim('w', { capacity: 2 })
  expect(await change()).toEqual([1, 1])
  expect(await site.counts()).toEqual({ cancelled: 1, active: 1, waiting: 2 })
})

test('a job takes a limited amount of the results of its dependencies', async () => {
  const site = await StoreCluster.start()
  const parts = many(14).map(id => node(id))
  await site.alter([{ op: 'flow', id: 'f', nodes: [...parts, node('sum', [...parts.keys()])] }])
  for (const _ of parts) await completeOne(site, 'A'.repeat(1_390_000))
  const [sum] = await site.ask({ op: 'find', ids: ['sum'], parts: ['dependencies'] })
  expect(sum?.state).toBe('waiting')
  expect(sum?.dependencies?.filter(each => each.isResultOmitted)).toHaveLength(2)
})

test('a repeated request has one effect although the clock has jumped ahead', async () => {
  const site = await StoreCluster.start()
  const body = { session: 's', sequence: 1, operations: [add('a')] }
  const repeat = () => site.settle(site.send(AlterJobs, 'q', () => body))
  await repeat()
  site.cluster.node(1).setWallOffset(3_600_000)
  await site.runFor(2_000)
  await repeat()
  expect(await site.counts()).toEqual({ waiting: 1 })
})

test('a session without a sequence is refused, because its requests would count as one', async () => {
  const site = await StoreCluster.start()
  const body = { session: 's', operations: [add('a')] }
  await expect(site.settle(site.send(AlterJobs, 'q', () => body))).rejects.toThrow('a sequence')
})

test('a worker keeps the job whose outcome is invalid, so that it can report the failure', async () => {
  const site = await StoreCluster.start()
  await site.alter([add('a')])
  const [{ claim }] = (await site.claim('w', { capacity: 1 })).jobs as [ClaimedJob]
  const invalid = [{ claim, is: 'completed', result: '?' }, null, { claim: 1 }] as JobOutcome[]
  const { outcomes } = await site.claim('w', { outcomes: invalid, held: [] })
  expect(outcomes[0]).toEqual({
    refused: 'INVALID_REQUEST',
    message: 'outcome.result must be base64',
  })
  expect(await site.counts()).toEqual({ active: 1 })
})

test('removing ids that it does not watch lets no client exceed the limit', async () => {
  const site = await StoreCluster.start()
  const watch = (round: number) => {
    const ids = { add: many(1_000, `${round}-`), remove: many(1_000) }
    const query = { op: 'watch', watcher: 'w', waitMs: 0, ...ids }
    return site.settle(site.send(DescribeJobs, 'q', () => query))
  }
  for (let round = 0; round < 200; round++) await watch(round)
  await expect(watch(200)).rejects.toThrow('POLICY_VIOLATION')
})

test('a request does a limited amount of work that changes nothing', async () => {
  const site = await StoreCluster.start()
  await site.alter(many(1_000).map(id => add(id)))
  await site.alter([add('large', { data: 'A'.repeat(20_000) }), { op: 'cancel', id: 'large' }])
  const scheduler = { id: 's', pattern: '0 0 31 2 *', missed: 'skip', name: '', data: null }
  for (const operation of [
    { op: 'bulk', action: 'remove', state: 'waiting', until: 0 },
    { op: 'setScheduler', scheduler },
    { op: 'retry', id: 'large', from: 'unknown' },
  ]) {
    const body = { operations: Array.from({ length: 1_000 }, () => operation) }
    const results = await site.settle(site.send<unknown[]>(AlterJobs, 'q', () => body))
    expect(results.length).toBeLessThan(200)
  }
})

test('the jobs of a worker that leaves are released in batches of a limited size', async () => {
  const site = await StoreCluster.start()
  await site.alter(many(4_000, 'j'.repeat(400)).map(id => add(id, { data: null })))
  for (const _ of many(4)) await site.claim('w', { capacity: 4_000 })
  const { logEndOffset } = site.leader()!.log
  await site.claim('w', { leaves: true })
  const [first] = batchesOf(site.leader()!, logEndOffset, site.leader()!.log.logEndOffset)
  expect(first?.bytes.length).toBeLessThan(600_000)
  expect(await site.counts()).toEqual({ waiting: 4_000 })
})

test('a batch that looks like the store’s own is refused, because it would not become jobs', async () => {
  const site = await StoreCluster.start()
  const builder = new BatchBuilder()
  builder.append({ key: null, value: Buffer.from('a'), timestamp: site.wallMs })
  const partitionData = [{ index: 0, records: [builder.build({ baseSequence: -2 })] }]
  const topicData = [{ name: 'q', topicId: site.leader()!.topicId, partitionData }]
  const { network } = site.world.node('producer').start()
  const { signal } = new AbortController()
  const connection = await site.settle(RawConnection.open(network, site.cluster.address(1), signal))
  const request = { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData }
  const { responses } = await site.settle(connection.request(Produce, 12, request))
  expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(errorCodes.INVALID_RECORD)
})

test.each([undefined, 'tenant'])(
  'a retry at the head of the queue does not hide how long a job of the group %s has waited',
  async group => {
    const site = await StoreCluster.start()
    const backoff = { delayMs: 5_000, maxDelayMs: 5_000, jitter: 0 }
    await site.alter([add('retried', { rules: { backoff } }), add('old', { rules: { group } })])
    const addedAt = site.wallMs
    const [{ claim }] = (await site.claim('w', { capacity: 1 })).jobs as [ClaimedJob]
    await site.claim('w', { outcomes: [{ claim, is: 'failed', error: 'again' }] })
    await site.runFor(10_000)
    const { counts, oldestWaitingAt } = await site.ask({ op: 'summary' })
    expect(counts.waiting).toBe(2)
    expect(oldestWaitingAt).toBeLessThanOrEqual(addedAt)
  },
)

test('the hold of a client that has died ends by itself', async () => {
  const site = await StoreCluster.start()
  const hold = (token: string, target: number) => ({ op: 'hold', id: 'a', token, target }) as const
  expect(await site.alter([hold('x', 1), hold('y', 2), hold('z', 1)])).toEqual([true, false, true])
  await site.runFor(301_000)
  expect(await site.alter([hold('y', 2)])).toEqual([true])
})
