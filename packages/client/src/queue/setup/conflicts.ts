// Finds the settings that a queue cannot take. `kafka.queue` rejects them. A definition opens its
// queue inside calls such as `add`, so it goes on without them, and reports them.

import { queueGroupConfigs } from '@klamm/protocol'
import { invalid } from '../../errors.ts'
import { exists, type QueueContext, type TopicStates } from '../cluster/stored-queue.ts'
import { checkOrderOrPriorities, concurrencyOf, isOrdered, rateOf } from '../options/settings.ts'
import type { QueueOptions, SettingOptions } from '../types/types.ts'
import type { Stored } from './existing-topics.ts'
import { stateOf } from './settings-record.ts'

/** Why a setting was not applied, by its name. */
export type Problems = Record<string, string>

export function checkConflicts(
  context: QueueContext,
  stored: Stored,
  options: SettingOptions,
): void {
  const { name, isKlamm } = context
  const { states, configs } = stored
  const ordered = options.ordered ?? (configs.group !== undefined && isOrdered(configs.group))
  checkOrderOrPriorities(name, ordered, options.priorities ?? (isKlamm && exists(states.high)))
  if (options.priorities === false && isKlamm && exists(states.high)) {
    throw invalid(`priorities cannot be turned off for queue ${name}; omit the priorities option`)
  }
  checkPartitions(name, states, options.partitions)
  checkDivisible(name, stored, options)
}

/** Adds to `problems`. Still throws for state, whose jobs depend on their order. */
export function withoutConflicts<Options extends SettingOptions & Pick<QueueOptions, 'state'>>(
  context: QueueContext,
  stored: Stored,
  options: Options,
  problems: Problems,
): Options {
  const fitting: { -readonly [Name in keyof SettingOptions]: SettingOptions[Name] } = { ...options }
  const fits = (name: keyof SettingOptions, settings: SettingOptions): boolean => {
    try {
      checkConflicts(context, stored, settings)
      return true
    } catch (error) {
      if (name === 'ordered' && options.state !== undefined) throw error
      problems[name] = (error as Error).message
      return false
    }
  }
  const { ordered, priorities, partitions, concurrency, limiter } = options
  if (ordered === false && stored.configs.group?.get(queueGroupConfigs.state)?.value === 'true') {
    problems.ordered = `queue ${context.name} has state, so it stays ordered`
  }
  if (problems.ordered || !fits('ordered', { ordered })) fitting.ordered = undefined
  if (!fits('priorities', { ordered: fitting.ordered, priorities })) fitting.priorities = undefined
  const count = exists(stored.states.normal) ? stored.states.normal.length : 0
  if (
    partitions !== undefined &&
    partitions !== count &&
    !fits('partitions', { partitions, concurrency, limiter })
  )
    fitting.partitions = undefined
  if (!fits('concurrency', { concurrency })) fitting.concurrency = undefined
  // It is stored anyway. The partitions then keep to it by taking turns.
  fits('limiter', { limiter })
  return { ...options, ...fitting }
}

/** Why a definition must start no worker: that would exceed the concurrency which it declares. */
export function workerRefusal({ configs }: Stored, problems: Problems): string | undefined {
  if (problems.concurrency === undefined) return undefined
  if (stateOf(configs).sources.overrides.concurrency !== undefined) return undefined
  const remedy = 'raise it in the definition, or override it with klamm queue alter --concurrency'
  return `cannot start a worker: ${problems.concurrency}; ${remedy}`
}

/** Whether the stored concurrency is too low for the wanted partitions, so it must change first. */
export function outgrowsConcurrency({ configs: { group } }: Stored, partitions = 0): boolean {
  const concurrency = group && concurrencyOf(group)
  return Boolean(concurrency && concurrency < partitions)
}

function checkPartitions(queue: string, { normal }: TopicStates, wanted: number | undefined): void {
  if (wanted === undefined || !exists(normal) || wanted >= normal.length) return
  throw invalid(`queue ${queue} has ${normal.length} partitions and cannot shrink to ${wanted}`)
}

/** Each partition needs at least one job of the concurrency, and one start of the rate limit. */
export function checkDivisible(
  queue: string,
  { states, configs: { group } }: Stored,
  options: SettingOptions,
): void {
  const stored = options.partitions === undefined ? undefined : group
  const { rateMax, rateWindowMs } = queueGroupConfigs
  const { concurrency = stored && concurrencyOf(stored) } = options
  const { limiter = stored && rateOf(stored, rateMax, rateWindowMs) } = options
  const { partitions = exists(states.normal) ? states.normal.length : 1 } = options
  const limits = Object.entries({ concurrency, 'limiter.max': limiter ? limiter.max : 0 })
  const [name, limit] = limits.find(([, each]) => each && each < partitions) ?? []
  if (name === undefined) return
  const problem = `its ${name} of ${limit} cannot be divided among ${partitions} partitions`
  throw invalid(`queue ${queue}: ${problem}; it must be at least their number`)
}
