// The share group load of one seed: a job queue, or plain share consumers of the run's topic. Most
// seeds have neither.

import type { Random } from '@klamm/base'
import type { Fault } from '../../../packages/testing/src/simulation/faults.ts'
import { maxSkewMs } from '../../../packages/testing/src/simulation/nemesis.ts'
import type { SwarmOptions } from '../workload/swarm.ts'

export interface ShareOptions {
  /** The number of machines that run a share consumer or a worker. */
  readonly consumerCount: number
  readonly lockMs: number
  /** `share.partition.max.record.locks`; with a small one, waiting retries fill the window. */
  readonly window: number
  readonly attempts: number
  /** If absent, the consumers read the topic of the other programs. */
  readonly queue?: QueueLoadOptions | undefined
}

export interface QueueLoadOptions {
  /** Whether the queue is a job store. No seed draws this; see `scenariosOf`. */
  readonly isStore?: boolean
  readonly partitions: number
  readonly adderCount: number
  /** The mean pause between two calls of one adder, in ms. */
  readonly meanPauseMs: number
  readonly order: 'none' | 'keys' | 'priorities'
  /** 0 for none. Above a minute, the broker moves failed jobs to the schedule topic. */
  readonly backoffMs: number
  readonly limiter?: { readonly max: number; readonly duration: number } | undefined
  readonly hasCron: boolean
  readonly hasTransactions: boolean
  /** Whether an operator reassigns the queue's partitions. */
  readonly hasOperator: boolean
}

/** The share of seeds without transactions that get this load. That is one in five of all seeds. */
const probability = 0.25

export const longBackoffMs = 70_000
export const backoffJitter = 0.1

/**
 * Limits clock skew: a job scheduled by a clock an hour ahead would not run before the run ends.
 */
export const maxQueueSkewMs = 4_000

export function shareOptions(random: Random): ShareOptions | undefined {
  if (!random.chance(probability)) return undefined
  return {
    consumerCount: 1 + random.below(3),
    lockMs: random.pick([1_000, 2_000, 5_000]),
    window: random.pick([6, 20, 2_000]),
    attempts: random.pick([2, 3, 5]),
    queue: random.chance(0.75) ? queueOptions(random) : undefined,
  }
}

function queueOptions(random: Random): QueueLoadOptions {
  const order = random.pick(['none', 'keys', 'priorities'] as const)
  const adderCount = 1 + random.below(2)
  const limiter = { max: 6 + random.below(10), duration: random.pick([300, 1_000]) }
  return {
    partitions: order === 'priorities' ? 1 : 1 + random.below(2),
    adderCount,
    meanPauseMs: adderCount * (300 + random.below(500)),
    order,
    // No long back-off with keys: such a retry waits in its partition, and is timed by a clock that
    // the run cannot advance.
    backoffMs: random.pick([0, 100, 400, order === 'keys' ? 100 : longBackoffMs]),
    limiter: random.chance(0.3) ? limiter : undefined,
    hasCron: random.chance(0.4),
    hasTransactions: random.chance(0.3),
    hasOperator: random.chance(0.2),
  }
}

/** Adds the load and drops programs that other seeds cover, so that the run is no slower. */
export function withShareLoad(swarm: SwarmOptions, share: ShareOptions): SwarmOptions {
  const { name } = swarm.rarities ?? {}
  const lighter = {
    ...swarm,
    share,
    memberCount: 0,
    hasPlainReader: false,
    hasTopicChurn: false,
    hasChangingTopic: false,
    hasLeaver: false,
    hasIdleProducers: false,
    rarities: name === undefined ? {} : { name },
  }
  // Produce more slowly, because every acknowledgement is also a replicated write.
  if (share.queue === undefined) return { ...lighter, meanPauseMs: 3 * swarm.meanPauseMs }
  const cleanup = { ...swarm.cleanup, hasDeleter: false, isChanged: false }
  const idle = { partitionCount: 1, producerCount: 0, rawProducerCount: 0, hasOperator: false }
  return { ...lighter, ...idle, cleanup }
}

/** The static broker configs that the load needs. */
export function shareConfigs(options: ShareOptions | undefined): [string, string][] {
  if (options === undefined) return []
  return Object.entries({
    'offsets.topic.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'group.share.min.record.lock.duration.ms': '1000',
    'group.share.record.lock.duration.ms': `${options.lockMs}`,
    'group.share.min.partition.max.record.locks': '1',
    'group.share.partition.max.record.locks': `${options.window}`,
    'group.share.delivery.count.limit': `${options.attempts}`,
  })
}

/** The names of the machines, which the nemesis needs before the run starts. */
export function shareMachines({ consumerCount, queue }: ShareOptions) {
  const named = (kind: string, length = 0) => Array.from({ length }, (_, i) => `${kind}-${i + 1}`)
  return {
    consumers: named(queue === undefined ? 'sharing' : 'worker', consumerCount),
    adders: named('adder', queue?.adderCount),
  }
}

export function withQueueSkew(fault: Fault): Fault {
  if (fault.kind !== 'skewClock') return fault
  return { ...fault, share: 0.5 + ((fault.share - 0.5) * maxQueueSkewMs) / maxSkewMs }
}
