// Runs `klamm bench` with real threads against a cluster. test/simulation/bench.test.ts covers the
// timing.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { klamm } from './klamm-command.ts'
import { finished, startKlamm } from './klamm-process.ts'
import { testCluster } from './test-cluster.ts'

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
  const result = JSON.parse((await bench('queue', '--rate', '100', ...briefly)).out)
  expect(result).toMatchObject({ errors: [], latencyMs: { max: expect.any(Number) } })
  expect(await contents()).toEqual(['orders'])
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
