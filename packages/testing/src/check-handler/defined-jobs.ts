// Checks the handler of a definition's job as the worker of that definition would call it.

import { ConfigError } from '@klamm/base/env'
import type { JobHandler, ReplayOptions } from '@klamm/client'
import { handlerOf, type JobKind, linkOf, replayLink, withErrors } from '@klamm/client/internal'
import type { CheckHandlerOptions } from './check-handler.ts'

type Options = CheckHandlerOptions & { readonly job?: unknown; readonly use?: unknown }

/** Validates the data and the signals, and returns them in their stored form. */
export async function storedOptions(options: Options): Promise<Options> {
  if (options.job === undefined && options.use === undefined) return options
  const kind = linkOf(options.job) as JobKind | undefined
  if (kind === undefined) {
    throw new ConfigError(
      'checkHandler: job must be the job of a definition, as in mail.jobs.welcome',
    )
  }
  const [signals, events] = [{ ...options.signals }, { ...options.events }]
  for (const [name, value] of Object.entries(signals))
    signals[name] = await kind.signal(name).store(value)
  for (const [name, values] of Object.entries(events)) {
    events[name] = await Promise.all(values.map(value => kind.signal(name).store(value)))
  }
  return { ...options, name: kind.name, data: await kind.data.store(options.data), signals, events }
}

export function replayOptionsOf({ job, removedSteps, errors }: Options): ReplayOptions {
  const link = { endsFailedReplays: true }
  const given = { removedSteps, errors, [replayLink]: link }
  if (job === undefined) return given
  if (removedSteps !== undefined)
    throw new ConfigError('checkHandler: removedSteps comes from the definition of job')
  const { values, ...defined } = (linkOf(job) as JobKind).replay ?? {}
  const linked = { ...defined, [replayLink]: { ...link, values } }
  return { ...linked, errors: withErrors(defined.errors, errors) }
}

/** The value of a step, as a replay gets it. */
export function copyOfValue(value: unknown, step: string, { job }: Options): unknown {
  const { values } = (linkOf(job) as JobKind | undefined)?.replay ?? {}
  if (values) return values.restore(values.store(value, step))
  return JSON.parse(JSON.stringify({ value })).value
}

export function asInWorker(handler: JobHandler, { job, use }: Options): JobHandler {
  return job === undefined ? handler : handlerOf(linkOf(job) as JobKind, handler, use)
}
