// The input of one run of the BullMQ simulation: the queues' limits, the load and the faults.

import { seededRandom } from '@klamm/base'
import { defaultFaultsMs, type Faults, faultsOf } from '../jobs/scenario.ts'

export const queueNames: readonly string[] = ['a', 'b', 'c']
export const lockMs = 1_500

export interface QueueSettings {
  readonly concurrency: number | undefined
  readonly rate: { readonly max: number; readonly duration: number } | undefined
  /** The interval of the queue's scheduler, if it has one. */
  readonly everyMs: number | undefined
}

export interface Scenario extends Faults {
  readonly settings: Readonly<Record<string, QueueSettings>>
  /** The first queue gets a bulk of jobs, and workers with a high concurrency. */
  readonly isBusy: boolean
  readonly maxStalledCount: number
  /** How often an attempt hangs beyond its lock, or ends its worker. */
  readonly mishapProbability: number
  /** How often a commit is followed by the loss of a connection, and so of its responses. */
  readonly cutProbability: number
  /** The times at which the application's second process is killed. */
  readonly killsMs: readonly number[]
}

export function scenarioOf(seed: number, durationMs: number = defaultFaultsMs): Scenario {
  const random = seededRandom(`bullmq ${seed}`)
  const sometimes = <T>(value: T): T | undefined => (random.chance(0.3) ? value : undefined)
  const settingsOf = (): QueueSettings => ({
    concurrency: sometimes(1 + random.below(3)),
    rate: sometimes({ max: 2 + random.below(4), duration: 500 }),
    everyMs: sometimes(700),
  })
  const isBusy = random.chance(0.1)
  const unlimited = { concurrency: undefined, rate: undefined, everyMs: undefined }
  const settings = queueNames.map((name, i) => [name, isBusy && i === 0 ? unlimited : settingsOf()])
  return {
    ...faultsOf(random, seed, durationMs),
    settings: Object.fromEntries(settings),
    isBusy,
    maxStalledCount: random.pick([1, 3]),
    mishapProbability: random.pick([0, 0.05, 0.2]),
    cutProbability: random.pick([0, 0.02, 0.1]),
    killsMs: Array.from({ length: random.below(3) }, () => random.float() * durationMs),
  }
}
