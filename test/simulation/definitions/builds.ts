// Generates the builds of a service, which differ in their settings, schedulers and job names.

import type { Random } from '@klamm/base'
import type { Kafka, SettingName, SettingOverrides, SettingValue } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { queueName } from './site.ts'

export interface Build {
  readonly settings: ReadonlyMap<SettingName, SettingValue>
  readonly jobs: readonly string[]
  readonly schedulers: Readonly<Record<string, Scheduler>> | undefined
}

interface Scheduler {
  readonly job: string
  readonly every: number
  /** Each tick has a job, also without a worker for it, so that the checks see all ticks. */
  readonly missed?: 'all'
  readonly options: { readonly group?: string }
}

export const choices: ReadonlyMap<SettingName, readonly SettingValue[]> = new Map<
  SettingName,
  SettingValue[]
>([
  ['attempts', [2, 3, 9]],
  ['backoff', [false, { type: 'fixed', delay: 300, jitter: 0 }]],
  ['limiter', [false, { max: 5, duration: 1_000 }, { max: 1_000, duration: 2_000 }]],
  ['concurrency', [false, 4, 50]],
  ['groups.concurrency', [1, 7]],
  ['history.count', [50_000, 70_000]],
  ['retention', [1_000, 60_000]],
  ['deadLetterRetention', [3_600_000, 86_400_000]],
  ['ordered', [true, false]],
  ['partitions', [1, 2, 3]],
])

export const schedulerIds = ['nightly', 'hourly', 'cleanup']
export const intervalsMs = [5_000, 10_000]

export function randomBuild(random: Random): Build {
  const some = <T>(all: Iterable<T>): T[] => [...all].filter(() => random.chance(0.6))
  const settings = new Map(some(choices).map(([name, values]) => [name, random.pick(values)]))
  const jobs = ['send', ...some(['digest', 'report'])]
  const scheduler = (): Scheduler => {
    const hasGroup = !settings.get('ordered') && random.chance(0.5)
    const options = hasGroup ? { group: random.pick(['a', 'b', 'c']) } : {}
    return { job: random.pick(jobs), every: random.pick(intervalsMs), missed: 'all', options }
  }
  const schedulers = Object.fromEntries(some(schedulerIds).map(id => [id, scheduler()]))
  return { settings, jobs, schedulers: random.chance(0.75) ? schedulers : undefined }
}

export function optionsOf(
  settings: Iterable<readonly [SettingName, SettingValue]>,
): SettingOverrides {
  return Object.fromEntries(
    [...settings].map(([name, value]) => {
      const [option, member] = name.split('.')
      return [option, member ? { [member]: value } : value]
    }),
  )
}

export function definitionOf({ settings, jobs, schedulers }: Build, client: Kafka) {
  const schemas: Record<string, object> = Object.fromEntries(jobs.map(name => [name, {}]))
  return defineQueue(queueName, { ...optionsOf(settings), jobs: schemas, schedulers, client })
}
