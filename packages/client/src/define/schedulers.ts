// The option `schedulers` of a definition, and the hash by which its builds are told apart.

import { murmur2 } from '@klamm/base'
import { declarationLimits } from '@klamm/protocol/declarations'
import { invalid } from '../errors.ts'
import { mustBe } from '../option-checks.ts'
import { inMs } from '../queue/common/durations.ts'
import type { DefinedSchedulers } from '../queue/definitions/definitions.ts'
import { checkNames, checkScheduler } from '../queue/options/options.ts'
import type { JobTemplate, QueueOptions, RepeatOptions } from '../queue/types/types.ts'
import { plainJson } from '../serde/plain-json.ts'
import { type JobKind, named } from './job-kind.ts'
import type { AnyOptions } from './types.ts'

const optionNames = ['job', 'data', 'options', 'pattern', 'every', 'tz', 'missed', 'overlap']

export function definedSchedulers(
  queue: string,
  { schedulers, create }: AnyOptions,
  kinds: ReadonlyMap<string, JobKind>,
): DefinedSchedulers | undefined {
  if (schedulers === undefined) return undefined
  if (typeof schedulers !== 'object' || schedulers === null || Symbol.iterator in schedulers) {
    throw mustBe(
      'schedulers',
      "an object such as { nightly: { job: 'digest', pattern: '0 3 * * *' } }",
      schedulers,
    )
  }
  if (create === false) {
    throw invalid(
      'schedulers must not be set with create: false, because the queue then stays unchanged',
    )
  }
  const entries = Object.entries(schedulers).flatMap(([id, given]) => {
    if (given === undefined) return []
    checkNames(`scheduler ${id}`, given, optionNames)
    const { job: name, data, options: opts, ...times } = given
    const kind = named(kinds, name, `queue ${queue}`, 'job')
    const [repeat, template] = [inMs<RepeatOptions>(times), inMs<JobTemplate>({ name, data, opts })]
    checkScheduler(id, repeat, template)
    const checked = async () => inMs<JobTemplate>(await kind.template(template))
    return [[id, { repeat, template: checked }] as const]
  })
  if (entries.length <= declarationLimits.schedulers) return new Map(entries)
  const rule = `at most ${declarationLimits.schedulers} schedulers, got ${entries.length}`
  throw invalid(`a definition must have ${rule}; use upsertJobScheduler for more`)
}

export function buildOf(
  options: QueueOptions,
  { schedulers, jobs, serializer }: AnyOptions,
): string {
  const defaults = Object.values(schedulers ?? {}).map(each =>
    Reflect.get(Object(jobs[each?.job ?? '']), 'options'),
  )
  // With a serializer, the schedulers' data has another stored form.
  const parts = [options, schedulers, defaults, serializer !== undefined]
  return (murmur2(new TextEncoder().encode(plainJson(parts))) >>> 0).toString(36)
}
