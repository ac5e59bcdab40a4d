// Waits for jobs, and reads their output, around the instant at which they end, while brokers crash
// and leaders change. Each caller must be told how its job has ended (invariant JOB-24).

import { seededRandom } from '@klamm/base'
import { KafkaError, type Queue, UnrecoverableError } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { config } from '../queue/world.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'

const faults = ['killProcess', 'cutPower', 'killAll', 'restart', 'isolate', 'freeze'] as const
const lanes = 3
/** From the end of the faults until every caller must have been told. */
const toldWithinMs = 180_000
/** Longer than a run, so that no timeout ends a wait that has missed its job. */
const timeoutMs = 3_600_000

export async function simulateWaits(seed: number, durationMs = 20_000): Promise<NamesResult> {
  let [traceHash, calls] = ['', 0]
  const failure = await simulate({ seed, faults, config, limit: '30m' }, async world => {
    calls = await runWaits(world, durationMs)
    traceHash = world.traceHash
  }).then(
    () => undefined,
    (error: Error) => error.cause as Error,
  )
  return { failure, traceHash, calls }
}

async function runWaits(world: Simulation, durationMs: number): Promise<number> {
  const { clock } = world
  const random = seededRandom(`waits ${world.seed}`)
  const persistently = async <T>(call: () => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        return await call()
      } catch (error) {
        if (!(KafkaError.is(error) && (error.retriable || error.code.endsWith('_TIMEOUT'))))
          throw error
        await clock.sleep(500)
      }
    }
  }
  const options = { partitions: 1 + random.below(2), attempts: 100, backoff: false } as const
  const open = (): Promise<Queue<boolean, string>> => {
    const kafka = world.client()
    return persistently(() => kafka.queue<boolean, string>('mail', options))
  }
  // The requests of a worker and of the waits on its own client share a connection.
  const [own, other] = [await open(), await open()]
  const gates = new Map<string, Promise<void>>()
  const worker = own.worker(
    async ({ id, data: fails }) => {
      await gates.get(id)
      if (fails) throw new UnrecoverableError('refused')
      return id
    },
    { concurrency: lanes },
  )
  worker.on('error', () => {})

  const told = new Map<string, { expected: string; got?: string }>()
  const expectEnd = (what: string, expected: string, end: Promise<string>): void => {
    const entry = { expected }
    told.set(`${what} (call ${told.size})`, entry)
    void end.catch((error: KafkaError) => error.code).then(got => Object.assign(entry, { got }))
  }
  const endMs = clock.monotonicMs() + durationMs
  const runLane = async (): Promise<void> => {
    while (clock.monotonicMs() < endMs) {
      const [jobId, fails] = [`id${gates.size}`, random.chance(0.2)]
      const gate = Promise.withResolvers<void>()
      gates.set(jobId, gate.promise)
      const job = await persistently(() => own.add('send', fails, { jobId, dedupFor: timeoutMs }))
      const queue = random.pick([own, own, other])
      const readOutput = async (): Promise<string> => {
        await Array.fromAsync(queue.output(jobId))
        return jobId
      }
      const ways = Object.entries({
        receipt: () => job.waitUntilFinished({ timeoutMs }),
        id: () => queue.waitUntilFinished(jobId, { timeoutMs }),
        output: readOutput,
      })
      const wait = (): void => {
        const [way, call] = random.pick(ways)
        expectEnd(`${jobId} by its ${way}`, fails ? 'ERR_JOB_FAILED' : jobId, persistently(call))
      }
      const leave = (): void => {
        job.waitUntilFinished({ timeoutMs: 1 + random.below(5) }).catch(() => {})
      }
      const actions = [wait, random.pick([wait, leave, () => {}])]
      actions.splice(random.below(3), 0, gate.resolve)
      await clock.sleep(random.below(600))
      for (const action of actions) {
        action()
        if (random.chance(0.4)) await clock.sleep(random.pick([0, 1, 2, 300]))
      }
    }
  }
  const running = Promise.all(Array.from({ length: lanes }, runLane))
  await Promise.race([running, clock.sleep(durationMs)])
  await world.heal()
  await running
  const hasUntold = (): boolean => told.values().some(({ got }) => got === undefined)
  for (let ms = 0; ms < toldWithinMs && hasUntold(); ms += 1_000) await clock.sleep(1_000)
  for (const [what, { expected, got = 'nothing' }] of told) {
    demand('JOB-24', got === expected, () => `a wait for ${what} was told ${got}, not ${expected}`)
  }
  return told.size
}
