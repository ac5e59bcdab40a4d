// Each client in turn works through large record batches, which the broker trims to the acquired
// records. No faults are injected, so the number of runs of every job is known exactly.

import assert from 'node:assert/strict'
import { Kafka, string } from '@klamm/client'
import type { JobKind } from './history.ts'
import { type Scenario, startBrokers } from './scenario.ts'
import { Workers } from './workers.ts'

const attempts = 3

/** The last batch is larger than the in-flight window of a share partition. */
const batches = [
  { records: 300, compression: 'none' },
  { records: 300, compression: 'lz4' },
  { records: 300, compression: 'zstd' },
  { records: 4_500, compression: 'gzip' },
] as const

const expectedRuns = {
  plain: ['accept'],
  flaky: ['release', 'accept'],
  invalid: ['reject'],
  failing: Array.from({ length: attempts }, () => 'release'),
} satisfies Partial<Record<JobKind, string[]>>

function kindOf(n: number): keyof typeof expectedRuns {
  return (['flaky', 'invalid', 'failing'] as const)[n % 97] ?? 'plain'
}

export async function clients(scenario: Scenario): Promise<string> {
  await using cluster = await startBrokers(scenario, { zones: 1 })
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, logger: 'error' })
  const programs = [...scenario.others, scenario.own]
  for (const program of programs) {
    const name = program.client
    const backoff = { type: 'fixed', delay: 50 } as const
    await using queue = await kafka.queue(name, { data: string(), attempts, backoff })
    const numbers = await produceBatches(kafka, name)
    await using workers = new Workers(scenario, cluster.bootstrapServers, name)
    workers.start(name, program)
    await workers.until(`${name} has finished all jobs`, async () => {
      const { waiting, active, delayed } = await queue.getJobCounts()
      return waiting + active + delayed === 0
    })
    await workers.kill(name)
    const runs = Map.groupBy(
      workers.events.filter(({ event }) => event !== 'confirmed'),
      ({ n }) => n,
    )
    for (const n of numbers) {
      const events = runs.get(n)?.map(({ event }) => event)
      assert.deepEqual(
        events,
        expectedRuns[kindOf(n)],
        `unexpected runs of job ${n} on ${name}: ${events}`,
      )
    }
    const letters = await queue.deadLetters.list({ limit: numbers.length })
    assert.deepEqual(
      letters.map(({ data }) => Number.parseInt(`${data}`, 10)).sort((a, b) => a - b),
      numbers.filter(n => expectedRuns[kindOf(n)].at(-1) !== 'accept'),
    )
  }
  return `every job ran as often as expected on ${programs.map(({ client }) => client).join(', ')}`
}

/** Produces ordinary records, which are valid jobs too. Resolves with the job numbers. */
async function produceBatches(kafka: Kafka, topic: string): Promise<number[]> {
  const numbers: number[] = []
  for (const { records, compression } of batches) {
    await using producer = kafka.producer({ compression, batchBytes: 1_000_000 })
    const messages = Array.from({ length: records }, () => {
      const n = numbers.push(numbers.length) - 1
      return { value: `${n} ${kindOf(n)}`.padStart(100, '0') }
    })
    await producer.send({ topic, messages })
  }
  return numbers
}
