// Runs `klamm bench` with real threads on a cluster. test/simulation/clients/bench.test.ts
// covers the timing.

import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Ledger, type Loss } from '../../../packages/cli/src/bench/ledger.ts'
import { checkLoss, type LossCheck } from '../../../packages/cli/src/bench/loss-check.ts'
import type { Workload } from '../../../packages/cli/src/bench/settings.ts'
import { eventually } from '../eventually.ts'
import { klamm } from '../klamm-command.ts'
import { finished, startKlamm } from '../klamm-process.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ zones: 1 })
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })
})

afterAll(() => cluster?.close())

const connection = () => ['-b', cluster.bootstrapServers.join(), '--timeout', '120', '--json']
const bench = (...args: string[]) => klamm('bench', ...args, ...connection())
const briefly = ['--warm-up', '0', '--duration', '300ms']

/** The topics and groups in the cluster, other than internal ones. */
async function contents(): Promise<string[]> {
  await using admin = cluster.client().admin()
  const groups = (await admin.listGroups()).map(({ groupId }) => groupId)
  return [...(await admin.listTopics()).filter(name => !name.startsWith('__')), ...groups]
}

async function storedIn(topic: string): Promise<number> {
  await using admin = cluster.client().admin()
  return (await admin.fetchTopicOffsets(topic)).reduce((sum, { high }) => sum + high, 0)
}

/** Checks the topic or queue `checked` for the first `count` records of the thread `a`. */
function lossIn(workload: Workload, count: number, more: Partial<LossCheck> = {}): Promise<Loss> {
  const ledger = new Ledger()
  ledger.acknowledge(0, count)
  const settings = { workload, name: 'checked', id: 'a', partitions: [0] }
  return checkLoss({
    kafka: new Kafka({ brokers: cluster.bootstrapServers }),
    threads: [{ settings, ledger }],
    healed: Promise.resolve(),
    patienceMs: 120_000,
    signal: new AbortController().signal,
    ...more,
  })
}

test('bench latency with two threads writes a chart and deletes its topic', async () => {
  const directory = temporaryDirectory()
  const chart = join(directory, 'chart.html')
  const flags = ['--threads', '2', '-p', '2', '--rate', '100', '--chart', chart, ...briefly]
  const result = JSON.parse((await bench('latency', ...flags)).out)
  expect(result).toMatchObject({ settings: { threads: 2, partitions: 2 }, unsent: 0, errors: [] })
  expect(result.latencyMs.max).toBeGreaterThan(0)
  expect(result.timeline).toHaveLength(1)
  const page = readFileSync(chart, 'utf8')
  expect(page).toContain('var uPlot=')
  expect(page).toContain('Latency in ms by percentile')
  expect(await contents()).toEqual(['orders'])
})

test('bench queue runs its jobs, and deletes its topics and its group', async () => {
  const measured = { max: expect.any(Number) }
  const result = JSON.parse((await bench('queue', '--rate', '100', ...briefly)).out)
  expect(result).toMatchObject({
    errors: [],
    latencyMs: measured,
    addLatencyMs: measured,
    completionLatencyMs: measured,
  })
  expect(await contents()).toEqual(['orders'])
})

test('a baseline of one round gives no verdict, and is not written over', async () => {
  const directory = temporaryDirectory()
  const [file, link] = [join(directory, 'baseline.json'), join(directory, 'link.json')]
  const result = {
    settings: { workload: 'produce' },
    isInterrupted: false,
    records: 1,
    recordsPerSecond: 1,
  }
  // As Windows PowerShell redirects it.
  writeFileSync(file, `\uFEFF${JSON.stringify(result)}\r\n`, 'utf16le')
  symlinkSync(file, link)
  expect(await bench('produce', '--baseline', file, '--save', link)).toMatchObject({
    code: 2,
    err: expect.stringContaining('--save must not be the file of --baseline'),
  })
  const { code, out } = await bench(
    'produce',
    '--baseline',
    file,
    '--rate',
    '100',
    '--warm-up',
    '0',
    '-d',
    '3s',
  )
  expect({ code, ...JSON.parse(out) }).toMatchObject({
    code: 12,
    comparison: { verdict: 'inconclusive' },
  })
})

test('a sweep in which no rate passes exits with 11, and draws its chart', async () => {
  const directory = temporaryDirectory()
  const chart = join(directory, 'chart.html')
  await using _slow = await cluster.faults.answer({ api: 'Produce', delayMs: 50 })
  const flags = ['--max-p99', '10ms', '--rate', '6000', '-p', '1', '-s', '10', '--chart', chart]
  const { code, out } = await bench('produce', ...flags, ...briefly)
  const steps = [{ rate: 6_000 }, { rate: 3_334 }]
  expect({ code, ...JSON.parse(out) }).toMatchObject({ code: 11, sweep: { status: 'none', steps } })
  expect(readFileSync(chart, 'utf8')).toContain('Latency in ms by throughput')
  expect(await contents()).toEqual(['orders'])
})

test('the check for lost records finds those that a topic lacks', async () => {
  const kafka = cluster.client()
  await using admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic: 'checked', numPartitions: 1 }] })
  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(async () => void (await admin.deleteTopics({ topics: ['checked'] })))
  await using producer = kafka.producer()
  const messages = [{ key: 'a:0' }, { headers: { id: 'a:1' } }, { key: 'other:2' }, { key: 'a:3' }]
  await producer.send({
    topic: 'checked',
    messages: messages.map(each => ({ ...each, value: '' })),
  })
  expect(await lossIn('produce', 4)).toMatchObject({ status: 'lost', acknowledged: 4, lost: 1 })
  expect(await lossIn('produce', 2)).toMatchObject({ status: 'none' })
  const stuck = { healed: new Promise<void>(() => {}), patienceMs: 1 }
  expect(await lossIn('produce', 2, stuck)).toMatchObject({ status: 'unverified', lost: null })
  await admin.deleteTopicRecords({ topic: 'checked', partitions: [{ partition: 0, offset: 1 }] })
  expect(await lossIn('produce', 2)).toMatchObject({ reason: expect.stringContaining('retention') })
})

test('the check for lost records runs the remaining jobs, and finds those that a queue lacks', async () => {
  const queue = await cluster.client().queue('checked', { partitions: 1 })
  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(() => queue.delete())
  await queue.addBulk(['0', '2'].map(name => ({ name, data: '' })))
  expect(await lossIn('queue', 3)).toMatchObject({ status: 'lost', acknowledged: 3, lost: 1 })
})

test('a record that the topic rejects aborts the run immediately and prints the reason', async () => {
  const { code, out, err } = await bench('produce', '-c', 'max.message.bytes=100')
  expect({ code, out }).toEqual({ code: 1, out: '' })
  expect(err).toContain('max.message.bytes')
  expect(await contents()).toEqual(['orders'])
})

test('an existing topic is kept, and Ctrl-C prints the result so far', async () => {
  expect((await bench('consume', '-t', 'orders')).err).toContain('orders has no records')
  const flags = ['-t', 'orders', '--rate', '100', '--warm-up', '0', '-d', '1h', ...connection()]
  const started = startKlamm(['bench', 'produce', ...flags])
  await expect.poll(() => storedIn('orders')).toBeGreaterThan(10)
  started.child.kill('SIGINT')
  const { code, out } = await finished(started)
  const result = JSON.parse(`${out}`)
  expect({ code, ...result }).toMatchObject({ code: 0, isInterrupted: true, errors: [] })
  expect(result.records).toBeLessThan(await storedIn('orders'))
  expect(result.latencyMs.max).toBeGreaterThan(0)
  expect(await contents()).toEqual(['orders'])
})

test('the groups of a run are deleted, also if its topic is kept', async () => {
  const { out } = await bench('latency', '-t', 'orders', '--groups', '2', '--keys', '5', ...briefly)
  expect(JSON.parse(out)).toMatchObject({ settings: { groups: 2, keys: 5 }, errors: [] })
  expect(await contents()).toEqual(['orders'])
})

test.each([
  ['produce --rate 0', 2, 'must be an integer from 1 to'],
  ['produce --rate 1.5', 2, 'must be an integer from 1 to'],
  ['produce --size 1GB', 2, 'must be from 1 to 16777216 bytes'],
  ['queue --size 1MiB', 2, 'must be from 1 to 1000000 bytes'],
  ['produce --duration 30', 2, 'such as 30s'],
  ['produce --duration 0', 2, 'must be a duration from 1ms to 24h'],
  ['produce -t orders -p 3', 2, 'cannot be used with'],
  ['produce --threads 4 --in-flight 2', 2, '--in-flight must be at least --threads (4), got 2'],
  ['latency --threads 4 -p 2', 2, '--partitions must be at least --threads (4), got 2'],
  ['latency --threads 4 -t orders', 2, 'at most the number of partitions of orders (1), got 4'],
  ['produce --chart /missing/chart.html', 2, "cannot write '/missing/chart.html'"],
  ['produce --fault kill@1s', 2, '--fault needs --cluster'],
  ['produce --durability os', 2, '--durability needs --cluster'],
  ['produce --threshold 5', 2, '--threshold needs --baseline'],
  ['produce --cluster-config a=b', 2, '--cluster-config needs --cluster'],
  ['produce --timeout 5s --backlog 1MB', 2, '--backlog needs --rate'],
  ['produce --groups 2', 2, '--groups needs --backlog'],
  ['queue --payload-file /dev/null', 2, '/dev/null is empty'],
  ['produce --cluster 3', 2, 'cannot be used with --brokers'],
  ['produce --rounds 2 -d 24h', 2, 'must take at most 24h'],
  ['produce --baseline /missing.json', 2, 'the file does not exist'],
  ['produce --max-p99 1s --max-rate 5', 2, '--max-rate must be at least 34'],
  ['produce -t missing', 3, 'missing'],
  ['produce -r 3', 1, 'replication factor'],
])('bench %s is rejected, and leaves no topic or group behind', async (line, code, message) => {
  expect(await bench(...line.split(' '))).toEqual({
    code,
    out: '',
    err: expect.stringContaining(message),
  })
  expect(await contents()).toEqual(['orders'])
})

test('--replay needs an existing topic with records, which it reads beside the load and keeps', async () => {
  await using admin = cluster.client().admin()
  await using producer = cluster.client().producer()
  await admin.createTopics({ topics: [{ topic: 'old', numPartitions: 3 }] })
  const refusals = [
    [['old'], 1, 'old has no records to read'],
    [['missing'], 3, 'missing'],
    [['old', '--cluster', '1'], 2, "'--replay <topic>' cannot be used with"],
  ] as const
  for (const [flags, code, message] of refusals) {
    const err = expect.stringContaining(message)
    expect(await bench('produce', '--replay', ...flags)).toEqual({ code, out: '', err })
  }
  await producer.send({ topic: 'old', messages: [{ partition: 2, value: 'x' }] })
  // On a busy machine, a run this short may end before the first fetch.
  const result = await eventually(async () => {
    const flags = ['--replay', 'old', '-p', '1', '--rate', '100', '--warm-up', '0', '-d', '1s']
    const run = JSON.parse((await bench('produce', ...flags)).out)
    return run.replay.records > 0 ? run : undefined
  }, 'replayed records')
  expect(result).toMatchObject({ settings: { replay: 'old', threads: 1 }, errors: [] })
  expect(result.rounds).toMatchObject([{ replay: result.replay }])
  expect(result.timeline).toHaveLength(1)
  expect((await contents()).sort()).toEqual(['old', 'orders'])
  expect(await storedIn('old')).toBe(1)
  await admin.deleteTopics({ topics: ['old'] })
})
