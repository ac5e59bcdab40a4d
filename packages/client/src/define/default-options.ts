// The `options` of a definition's job, and how those of a call replace them.

import { invalid } from '../errors.ts'
import { inMs } from '../queue/common/durations.ts'
import {
  checkJobOptions,
  checkNames,
  jobOptionNames,
  templateOptionNames,
} from '../queue/options/options.ts'
import type { JobOptions } from '../queue/types/types.ts'
import { isPlain } from './stored-values.ts'
import type { JobSchemas } from './types.ts'

/** The options of a call that a default cannot be combined with, and gives way to. */
const rivals: Readonly<Record<string, readonly (keyof JobOptions)[]>> = {
  delay: ['runAt', 'debounce'],
  dedupFor: ['debounce'],
  debounce: ['delay', 'runAt', 'dedupFor'],
}

export function checkedDefaults(job: string, given: JobSchemas['options']): JobOptions | undefined {
  if (given === undefined) return undefined
  checkNames(
    job,
    given,
    jobOptionNames.filter(name => name !== 'runAt'),
  )
  try {
    const options = inMs<JobOptions>(given)
    checkJobOptions({ ...options, jobId: options.jobId ?? 'of the call' })
    return options
  } catch (error) {
    throw invalid(`the options of ${job}: ${(error as Error).message}`)
  }
}

/** Options that are no object are left to the check of their call. */
export function withDefaultOptions<Given extends object | undefined>(
  defaults: JobOptions | undefined,
  given: Given,
): Given {
  if (defaults === undefined || (given !== undefined && Object(given) !== given)) return given
  const own: JobOptions = given ?? {}
  const all: Record<string, unknown> = { ...own }
  for (const [name, value] of Object.entries(defaults)) {
    if (all[name] !== undefined || rivals[name]?.some(rival => own[rival] !== undefined)) continue
    const needsId = name === 'dedupFor' || name === 'debounce'
    if (!needsId || (own.jobId ?? defaults.jobId) !== undefined) all[name] = value
  }
  if (isPlain(own.headers)) Object.assign(all, { headers: { ...defaults.headers, ...own.headers } })
  return all as Given
}

/** A scheduler gives its jobs their ids and times itself. */
export function schedulerDefaults(defaults: JobOptions | undefined): JobOptions | undefined {
  return defaults && Object.fromEntries(templateOptionNames.map(name => [name, defaults[name]]))
}
