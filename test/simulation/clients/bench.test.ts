// The load generator of `klamm bench` against a broker that stalls, in virtual time.

import { addressText } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { runLoad } from '../../../packages/cli/src/bench/run-load.ts'
import type { LoadSettings } from '../../../packages/cli/src/bench/settings.ts'
import { type BenchResult, Totals } from '../../../packages/cli/src/bench/totals.ts'
import { defaultConfig } from '../../../packages/node/src/config/config-defaults.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

/** Ten seconds at 20 records a second, one record at a time. */
const usual: LoadSettings = {
  workload: 'produce',
  name: 'load',
  partitions: [0],
  id: 'thread',
  recordBytes: 100,
  rate: 20,
  maxInFlight: 1,
  warmUpMs: 0,
  durationMs: 10_000,
  timeoutMs: 3_000,
  acks: 'all',
  compression: 'none',
}

interface Events {
  /** The broker's process is frozen in this interval, counted from the start of the load. */
  readonly stall?: readonly [fromMs: number, toMs: number]
  readonly interruptAtMs?: number
  readonly before?: (kafka: Kafka) => Promise<void>
  readonly after?: (kafka: Kafka) => Promise<void>
}

async function bench(more: Partial<LoadSettings>, events: Events = {}): Promise<BenchResult> {
  const world = new SimWorld({ seed: 1 })
  const cluster = new SimCluster({ world, brokerIds: [1], config: new Map(defaultConfig(1)) })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const env = world.node('bench').start()
  const { clock } = env
  const kafka = new Kafka({ brokers: [addressText(cluster.address(1))], env })
  const totals = new Totals(1)
  const interrupt = new AbortController()
  const ready = async (): Promise<void> => {
    const { stall, interruptAtMs } = events
    if (stall) clock.setTimer(stall[0], () => cluster.node(1).freeze(stall[1] - stall[0]))
    if (interruptAtMs) clock.setTimer(interruptAtMs, () => interrupt.abort())
  }
  const run = async (): Promise<void> => {
    await using admin = kafka.admin()
    if (more.workload === 'queue') await (await kafka.queue(usual.name, { partitions: 1 })).close()
    else await admin.createTopics({ topics: [{ topic: usual.name, numPartitions: 1 }] })
    await events.before?.(kafka)
    const host = { kafka, clock, signal: interrupt.signal, ready }
    await runLoad({ ...usual, ...more }, { ...host, onInterval: each => totals.add(each) })
    await events.after?.(kafka)
  }
  await world.scheduler.settle(run())
  for (const node of world.nodes) node.crash()
  return totals.result()
}

function expectAbout(actual: number | undefined, expected: number): void {
  expect(actual).toBeGreaterThan(0.9 * expected)
  expect(actual).toBeLessThan(1.1 * expected)
}

test.each(['produce', 'latency'] as const)(
  '%s: a stall adds to the latency of every record that was due during it',
  async workload => {
    // A fifth of the records wait between 0 and 2 s. If latency were measured from the actual send,
    // only one record would show the stall.
    const { latencyMs, records, unsent, errors } = await bench({ workload }, { stall: [3e3, 5e3] })
    expect({ records, unsent, errors }).toEqual({ records: 200, unsent: 0, errors: [] })
    expect(latencyMs?.p50).toBeLessThan(20)
    expectAbout(latencyMs?.p90, 1_000)
    expectAbout(latencyMs?.max, 2_000)
  },
)

test('measures a stall that outlasts the run, and reports the in-flight record as an error', async () => {
  const { latencyMs, records, unsent, errors } = await bench({}, { stall: [5_990, 60_000] })
  expect({ records, unsent }).toEqual({ records: 120, unsent: 79 })
  expect(errors).toMatchObject([{ code: 'ERR_DELIVERY_TIMEOUT', count: 1 }])
  // The last two fifths of the records have waited between 0 and 4 s.
  expectAbout(latencyMs?.p90, 3_000)
  expectAbout(latencyMs?.max, 7_000)
})

test('a stall during the warm-up is in the timeline, but not in the result', async () => {
  const settings = { warmUpMs: 2_500, durationMs: 1_000 }
  const { latencyMs, records, timeline } = await bench(settings, { stall: [500, 1_500] })
  expect(records).toBe(20)
  expect(latencyMs?.max).toBeLessThan(20)
  expect(timeline.map(({ seconds }) => seconds)).toEqual([1, 2, 2.5, 3.5])
  expectAbout(timeline[1]?.latencyMs?.max, 1_000)
})

test('creates only the in-flight records when the rate far exceeds the cluster’s capacity', async () => {
  const settings = { rate: 100_000_000, maxInFlight: 50, durationMs: 60_000 }
  const { unsent, errors, latencyMs } = await bench(settings, { stall: [0, 100_000] })
  expect(errors).toMatchObject([{ count: 50 }])
  expectAbout(unsent, 6e9)
  expectAbout(latencyMs?.p50, 30_000)
})

test('the consume workload fills its topic and then reads it repeatedly', async () => {
  const settings = { workload: 'consume', fillRecords: 30, durationMs: 100 } as const
  const { records, mbPerSecond, errors } = await bench(settings)
  expect(errors).toEqual([])
  expect(records).toBeGreaterThan(2 * 30)
  expect(mbPerSecond).toBeCloseTo((records * 100) / 1e6 / 0.1)
})

test('queue: a stall adds to the latency of the add, the start and the completion of a job', async () => {
  const result = await bench({ workload: 'queue', concurrency: 1 }, { stall: [3e3, 5e3] })
  const { addLatencyMs, latencyMs, completionLatencyMs, records, errors } = result
  expect({ records, errors }).toEqual({ records: 200, errors: [] })
  for (const each of [addLatencyMs, latencyMs, completionLatencyMs]) {
    expect(each?.p50).toBeLessThan(50)
    expectAbout(each?.max, 2_000)
  }
  expect(completionLatencyMs?.p50).toBeGreaterThan(latencyMs?.p50 ?? Number.NaN)
})

test('queue: jobs that were never sent or acknowledged are in all three latencies', async () => {
  const result = await bench({ workload: 'queue' }, { stall: [5_990, 60_000] })
  for (const each of [result.addLatencyMs, result.latencyMs, result.completionLatencyMs]) {
    expectAbout(each?.p90, 3_000)
    expectAbout(each?.max, 7_000)
  }
})

test('queue: ageing leaves completed and delayed jobs, which are not measured', async () => {
  const after = async (kafka: Kafka): Promise<void> => {
    await using queue = await kafka.queue(usual.name, { create: false })
    expect(await queue.getJobCounts()).toMatchObject({ waiting: 0, delayed: 30 })
    const { jobs } = await queue.getJobs({ state: 'completed', name: 'aged' })
    expect(jobs).toHaveLength(30)
  }
  const { records } = await bench({ workload: 'queue', ageJobs: 30, durationMs: 1_000 }, { after })
  expect(records).toBe(20)
})

test('an interrupted run returns its partial result, even while the broker is stalled', async () => {
  const result = await bench({}, { stall: [1_990, 60_000], interruptAtMs: 2_500 })
  expect(result).toMatchObject({ seconds: 2.5, records: 40, errors: [] })
  expectAbout(result.latencyMs?.max, 1_000)
})

test.each(['produce', 'latency'] as const)(
  '%s: records have the keys and payload',
  async workload => {
    const stored = new Set<string>()
    const after = async (kafka: Kafka): Promise<void> => {
      const consumer = kafka.consumer({
        topics: [usual.name],
        partitions: 'all',
        fromBeginning: true,
      })
      const running = consumer.run({
        eachBatch({ messages }) {
          for (const { key, value } of messages) stored.add(`${key} ${value}`)
        },
      })
      await consumer.caughtUp()
      await Promise.all([consumer.close(), running])
    }
    const payload = new TextEncoder().encode('hi')
    const settings = { workload, keys: 3, payload, recordBytes: 2, durationMs: 1_000 }
    expect(await bench(settings, { after })).toMatchObject({ records: 20, errors: [] })
    expect([...stored]).toEqual(['key-0 hi', 'key-1 hi', 'key-2 hi'])
  },
)

test('latency: every group commits, and a record counts once', async () => {
  const groupIds = ['a', 'b', 'c']
  const after = async (kafka: Kafka): Promise<void> => {
    await using admin = kafka.admin()
    expect((await admin.listGroups()).map(({ groupId }) => groupId)).toEqual(groupIds)
  }
  const result = await bench({ workload: 'latency', groupIds, durationMs: 1_000 }, { after })
  expect(result).toMatchObject({ records: 20, errors: [] })
})

test('produce: each group drains the backlog after the warm-up, and what is added meanwhile', async () => {
  const settings = { fillRecords: 200, groupIds: ['a', 'b'], warmUpMs: 1_000 }
  const { backlog, errors } = await bench(settings, { stall: [990, 7_000] })
  expect({ backlog, errors }).toMatchObject({ backlog: { isDrained: true }, errors: [] })
  expectAbout(backlog?.seconds, 6.3)
  expect(backlog && backlog.seconds * backlog.recordsPerSecond).toBeGreaterThan(2 * 220)
})

test('produce: a backlog that outlasts the run is reported as not drained', async () => {
  const { backlog } = await bench({ fillRecords: 200, groupIds: ['a'] }, { stall: [0, 60_000] })
  expect(backlog).toMatchObject({ isDrained: false, recordsPerSecond: 0 })
})

/** Replays 50 records for a second, after a warm-up of 2 s. */
async function replay(events: Events): Promise<BenchResult> {
  const before = async (kafka: Kafka): Promise<void> => {
    await using producer = kafka.producer()
    await producer.send({
      topic: usual.name,
      messages: new Array(50).fill({ value: 'x'.repeat(1_000) }),
    })
  }
  return await bench(
    { workload: 'replay', warmUpMs: 2_000, durationMs: 1_000 },
    { ...events, before },
  )
}

test('a replay reads its topic repeatedly, and its records are not those of the load', async () => {
  const result = await replay({})
  expect(result).toMatchObject({ records: 0, errors: [] })
  const { records = 0, passes = 0, recordsPerSecond, mbPerSecond } = result.replay ?? {}
  expect(passes).toBeGreaterThan(1)
  expect([50 * passes, 50 * (passes + 1)]).toContain(records)
  expectAbout(recordsPerSecond, records)
  expectAbout(mbPerSecond, records / 1_000)
})

test('a replay fetches nothing in the warm-up, and reading nothing after it is an error', async () => {
  expect(await replay({ stall: [1_900, 60_000] })).toMatchObject({
    replay: { records: 0, passes: 0 },
    errors: [{ message: expect.stringContaining('the replay of load read no records') }],
  })
  expect(await replay({ interruptAtMs: 1_900 })).toMatchObject({ errors: [] })
})
