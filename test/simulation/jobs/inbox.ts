// A producer schedules, replaces and cancels jobs through `Q.later` while brokers fail. What it
// was told must agree with what a queue client finds next, and with what the handlers see
// (invariant JOB-31).

import { seededRandom } from '@klamm/base'
import type { Queue } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { config } from '../queue/world.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'
import { faults, isOutage, persistently } from './scheduled.ts'

const dayMs = 86_400_000

interface Told {
  calls: number
  /** The data of the jobs that must run once, and of those that may. */
  readonly certain: Set<number>
  readonly uncertain: Set<number>
  /** The ids that may have a delayed job. */
  readonly ids: string[]
}

export async function simulateInbox(seed: number, durationMs = 8_000): Promise<NamesResult> {
  const told: Told = { calls: 0, certain: new Set(), uncertain: new Set(), ids: [] }
  let simulation: Simulation | undefined
  const failure = await simulate({ seed, faults, config, limit: '30m' }, world => {
    simulation = world
    return run(world, told, durationMs)
  }).then(
    () => undefined,
    (error: Error) => error.cause as Error,
  )
  return { failure, traceHash: simulation?.traceHash ?? '', calls: told.calls }
}

async function run(world: Simulation, told: Told, durationMs: number): Promise<void> {
  const { clock, seed } = world
  const kafka = world.client()
  const partitions = seededRandom(`inbox ${seed}`).pick([1, 3])
  const queue = await persistently(world, () => kafka.queue<number>('mail', { partitions }))
  const endMs = clock.monotonicMs() + durationMs
  const calling = Promise.all(['a', 'b', 'c'].map(name => produce(world, queue, told, name, endMs)))
  await Promise.race([calling, clock.sleep(durationMs)])
  await world.heal()
  await calling
  await clock.sleep(15_000)
  await Promise.all(told.ids.map(id => queue.promote(id)))
  const runs: number[] = []
  queue.worker(({ data }) => void runs.push(data), { concurrency: 50 })
  await clock.sleep(5_000)
  for (let data = 1; data <= told.calls; data++) {
    const { length } = runs.filter(each => each === data)
    const isRight = told.uncertain.has(data) ? length <= 1 : length === +told.certain.has(data)
    demand('JOB-31', isRight, () => `the job of record ${data} has run ${length} times`)
  }
  const { delayed } = await queue.getJobCounts()
  demand('JOB-31', delayed === 0, () => `${delayed} replaced or repeated jobs are left`)
}

async function produce(
  world: Simulation,
  queue: Queue<number>,
  told: Told,
  name: string,
  endMs: number,
) {
  const { clock } = world
  const random = seededRandom(`inbox ${world.seed} ${name}`)
  const producer = world.client().producer()
  while (clock.monotonicMs() < endMs) {
    const key = `${name}${told.calls}`
    told.ids.push(key)
    let current: number | undefined
    let isReserved = true
    const sent: number[] = []
    try {
      for (let left = 1 + random.below(4); left > 0; left--) {
        const data = ++told.calls
        const kind = random.pick(['delay', 'delay', 'cancel', left === 1 ? 'due' : 'unique'])
        const headers = {
          'klamm.at': kind === 'due' ? undefined : `${Math.floor(clock.wallMs()) + dayMs}`,
          'klamm.dedup':
            kind === 'unique' ? (current === undefined || isReserved ? '1' : '0') : undefined,
          'klamm.rules': JSON.stringify({ group: `g${random.below(3)}` }),
        }
        sent.push(data)
        const value = kind === 'cancel' ? null : `${data}`
        const { isDropped = false } = await producer.enqueue({
          topic: 'mail.later',
          key,
          value,
          headers,
        })
        const isIdle = current === undefined ? kind === 'cancel' : kind === 'unique'
        demand('JOB-31', isDropped === isIdle, () => `${kind} ${key}: dropped is ${isDropped}`)
        if (!isDropped) current = kind === 'cancel' ? undefined : data
        if (!isDropped) isReserved = kind === 'unique'
        if (kind === 'due' || random.chance(0.5)) continue
        const job = await persistently(world, () => queue.getJob(key))
        const found = job?.state === 'delayed' ? job.data : undefined
        demand('JOB-31', found === current, () => `${key} has the data ${found}, not ${current}`)
      }
      if (current !== undefined) told.certain.add(current)
    } catch (error) {
      if (!isOutage(error)) throw error
      for (const data of sent) told.uncertain.add(data)
    }
    await clock.sleep(1 + random.below(200))
  }
}
