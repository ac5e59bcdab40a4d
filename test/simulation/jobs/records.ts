// Producers with a partitioner of their own, and a queue client, add to an ordered queue under
// faults. It checks what the handler sees: each id once, and the jobs of each key in order.

import { type Kafka, KafkaError, type Queue } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { config } from '../queue/world.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'

const partitions = 3
/** For this long all senders use the same id. */
const roundMs = 250

export async function simulateRecords(seed: number, durationMs = 12_000): Promise<NamesResult> {
  const acknowledged = new Set<string>()
  let traceHash = ''
  const failure = await simulate({ seed, config, limit: '30m' }, async world => {
    const kafka = world.client()
    const open = () => kafka.queue<number>('q', { ordered: true, partitions }).catch(ifKafkaError)
    let queue = await open()
    while (queue === undefined) queue = await open()
    const senders = [...'abcd'].map((key, i) => producing(kafka, key, i % partitions))
    senders.push((jobId, round) => queue.add('a', round, { jobId, key: 'e' }))
    const calls: Promise<unknown>[] = []
    for (let round = 0; round * roundMs < durationMs; round++) {
      for (const [i, send] of senders.entries()) {
        const id = (round + i) % 3 === 0 ? `own ${i} ${round}` : `shared ${round}`
        calls.push(send(id, round).then(() => acknowledged.add(id), ifKafkaError))
      }
      await world.clock.sleep(roundMs)
    }
    await world.heal()
    await Promise.all(calls)
    await check(world, queue, acknowledged)
    traceHash = world.traceHash
  }).then(
    () => undefined,
    (error: Error) => error.cause as Error,
  )
  return { failure, traceHash, calls: acknowledged.size }
}

function producing(kafka: Kafka, key: string, partition: number) {
  const producer = kafka.producer()
  return (jobId: string, round: number): Promise<unknown> => {
    const headers = {
      'klamm.id': jobId,
      ...(jobId.startsWith('shared') && { 'klamm.dedup': 'finished' }),
    }
    return producer.send({ topic: 'q', messages: [{ key, value: `${round}`, headers, partition }] })
  }
}

async function check(world: Simulation, queue: Queue<number>, ids: Set<string>): Promise<void> {
  // Longer than a store waits for a response.
  await world.clock.sleep(90_000)
  const ran: { id: string; key: string | undefined; data: number }[] = []
  queue.worker(job => void ran.push(job))
  while ((await queue.getJobCounts()).waiting > 0) await world.clock.sleep(1_000)
  await world.clock.sleep(1_000)
  for (const id of ids) {
    const { length } = ran.filter(job => job.id === id)
    demand('JOB-10', length === 1, () => `the job ${id} has run ${length} times`)
  }
  for (const key of 'abcd') {
    const rounds = ran.filter(job => job.key === key).map(({ data }) => data)
    const isOrdered = rounds.every((round, i) => round > (rounds[i - 1] ?? -1))
    demand('JOB-45', isOrdered, () => `the jobs of key ${key} have run as ${rounds}`)
  }
}

function ifKafkaError(error: unknown): undefined {
  if (!KafkaError.is(error)) throw error
}
