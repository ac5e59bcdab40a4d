// Compares a queue with what builds have declared and an operator has overridden: invariants
// JOB-70 to JOB-72. It reads the queue through the public client only.

import { isDeepStrictEqual } from 'node:util'
import type { JobInfo, Queue, SettingName, SettingValue } from '@klamm/client'
import { demand } from '../violation.ts'
import { type Build, choices } from './builds.ts'

export interface Overrides {
  readonly settings: Map<SettingName, SettingValue>
  readonly schedulers: Map<string, 'paused' | 'removed'>
}

/** The id of a scheduler from `upsertJobScheduler`. */
export const upsertedId = 'manual'

function same(invariant: string, what: string, actual: unknown, expected: unknown): void {
  demand(
    invariant,
    isDeepStrictEqual(actual, expected),
    () => `${what}: ${JSON.stringify(actual)}, but expected ${JSON.stringify(expected)}`,
  )
}

export async function checkSettings(
  invariant: string,
  queue: Queue,
  declared: Build['settings'],
  overrides: Overrides,
): Promise<void> {
  const settings = await queue.getSettings()
  for (const [name, value] of new Map([...declared, ...overrides.settings])) {
    const actual = name.split('.').reduce<unknown>((parent, key) => Object(parent)[key], settings)
    if (name !== 'partitions') same(invariant, name, actual, value)
  }
}

export async function checkSchedulers(
  invariant: string,
  queue: Queue,
  { schedulers = {} }: Build,
  overrides: Overrides,
): Promise<void> {
  const actual = (await queue.getJobSchedulers({ removed: true })).map(each =>
    each.declared
      ? `${each.id} ${each.name} ${each.every} ${(each.paused && 'paused') ?? (each.removed && 'removed')}`
      : each.id,
  )
  const expected = Object.entries(schedulers).map(
    ([id, { job, every }]) => `${id} ${job} ${every} ${overrides.schedulers.get(id)}`,
  )
  same(invariant, 'the schedulers', actual.sort(), [upsertedId, ...expected].sort())
}

/** The build with what the rule keeps of ended ones, as far as the queue reports it. */
export async function withReported(queue: Queue, build: Build): Promise<Build> {
  const settings = new Map(build.settings)
  const order = (await queue.describeSettings()).find(({ name }) => name === 'ordered')
  if (settings.get('ordered') === false && order?.problem?.includes('restart'))
    settings.set('ordered', true)
  const left = (await queue.getJobSchedulers({ removed: true }))
    .filter(({ undeclared }) => undeclared)
    .map(({ id, name, every }) => [id, { job: name, every, options: {} }])
  return { ...build, settings, schedulers: build.schedulers ?? Object.fromEntries(left) }
}

/** `everDeclared` has the settings of all builds that have opened the queue. */
export async function checkReports(
  queue: Queue,
  { settings }: Build,
  everDeclared: ReadonlySet<SettingName>,
  overrides: Overrides,
): Promise<void> {
  const all = await queue.describeSettings()
  for (const name of choices.keys()) {
    const { value, source, undeclared, problem } = all.find(each => each.name === name) ?? {}
    if (name === 'partitions') {
      if ((settings.get(name) ?? value) !== value)
        demand('JOB-71', problem !== undefined, () => `${value} partitions are not reported`)
      continue
    }
    const ofCode = everDeclared.has(name) ? 'code' : 'default'
    same(
      'JOB-71',
      `the report of ${name}`,
      { source, undeclared, problem },
      {
        source: overrides.settings.has(name) ? 'override' : ofCode,
        undeclared: everDeclared.has(name) && !settings.has(name),
        problem:
          name === 'ordered' && value !== (settings.get(name) ?? value) ? problem : undefined,
      },
    )
  }
}

export async function allJobs(queue: Queue): Promise<JobInfo[]> {
  const all: JobInfo[] = []
  let cursor: string | undefined
  do {
    const page = await queue.getJobs({ cursor })
    all.push(...page.jobs)
    cursor = page.cursor
  } while (cursor !== undefined)
  return all
}

/** The build has been the only one since `sinceMs`. Returns the number of ticks. */
export function checkTicks(
  jobs: readonly JobInfo[],
  { schedulers = {} }: Build,
  overrides: Overrides,
  sinceMs: number,
): number {
  const ticks = jobs.map(({ id }) => id).filter(id => /^[a-z]+:\d+$/.test(id))
  same(
    'JOB-72',
    'the ticks with two jobs',
    ticks.filter((id, i) => ticks.indexOf(id) < i),
    [],
  )
  const recent = ticks
    .map(id => id.split(':'))
    .flatMap(([id, ms]) => (Number(ms) > sinceMs ? id : []))
  const expected = Object.keys(schedulers).filter(id => !overrides.schedulers.has(id))
  same(
    'JOB-71',
    'the schedulers that add jobs',
    [...new Set(recent)].sort(),
    [upsertedId, ...expected].sort(),
  )
  return ticks.length
}

export async function checkUnknownNames(
  queue: Queue,
  jobs: readonly JobInfo[],
  build: Build,
): Promise<void> {
  const left = jobs.filter(({ name, state }) => !build.jobs.includes(name) && state !== 'completed')
  const busy = left.filter(({ state }) => state !== 'waiting').map(({ id }) => id)
  same('JOB-71', 'the jobs without a handler that do not wait', busy, [])
  // There, only the first job of each key is reported.
  if ((await queue.getSettings()).ordered) return
  const reported = (await queue.getSummary()).unhandled?.names.map(({ name }) => name) ?? []
  same(
    'JOB-71',
    'the names without a handler',
    reported.sort(),
    [...new Set(left.map(({ name }) => name))].sort(),
  )
}
