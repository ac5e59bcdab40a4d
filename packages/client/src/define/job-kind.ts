// One job name of a definition, with its schemas.

import { invalid } from '../errors.ts'
import { checkOneOf, formatKind, formatValue } from '../option-checks.ts'
import type { DefinedTarget, JobLink, RunLink } from '../queue/definitions/definitions.ts'
import { markOversize } from '../queue/errors/thrown.ts'
import { checkLabel, checkNames } from '../queue/options/options.ts'
import { checkReplayOptions, type ReplaySettings } from '../queue/options/replay-options.ts'
import type { SendLimit, Timed } from '../queue/options/send-timeout.ts'
import type { WithDurations } from '../queue/types/duration-types.ts'
import type { ReplayOptions } from '../queue/types/replay-types.ts'
import type { AddedJob, Job, JobOptions, JobTemplate } from '../queue/types/types.ts'
import { checkedDefaults, schedulerDefaults, withDefaultOptions } from './default-options.ts'
import type { Client } from './opening.ts'
import { stepValues } from './replay.ts'
import { readInRun } from './replayed-values.ts'
import type { JobSchemas } from './types.ts'
import { Values } from './values.ts'

/** For a subscription's job: makes an event of it, before its data is validated. */
export const beforeRun = Symbol('beforeRun')
type BeforeRun = (job: Job) => Promise<void> | undefined

export class JobKind implements JobLink {
  readonly name: string
  readonly target: DefinedTarget
  readonly client: (limit?: SendLimit) => Promise<Client>
  readonly timed: Timed
  readonly beforeRun: BeforeRun | undefined
  readonly data: Values
  /** Undefined if the job declares no result. */
  readonly result: Values | undefined
  readonly signals = new Map<string, Values>()
  /** Those of the queue, with the job's own `removedSteps`. */
  readonly replay: ReplaySettings
  /** `enqueue` throws at once for invalid data. */
  readonly #dataNow: Values
  readonly #defaults: JobOptions | undefined

  constructor(
    name: string,
    schemas: JobSchemas & { readonly [beforeRun]?: BeforeRun },
    target: DefinedTarget,
    client: JobKind['client'],
    replay: ReplayOptions,
    timed: Timed,
  ) {
    const job = `job ${name} in queue ${target.name}`
    checkLabel('the name of a job', name)
    if ('~standard' in Object(schemas))
      throw invalid(`${job} must be { data: schema }, got a schema`)
    checkNames(`the definition of ${job}`, schemas, [
      'data',
      'result',
      'signals',
      'options',
      'revalidate',
      'removedSteps',
    ])
    checkReplayOptions(schemas)
    checkOneOf('revalidate', schemas.revalidate, [true, false])
    const removedSteps = [...(replay.removedSteps ?? []), ...(schemas.removedSteps ?? [])]
    this.replay = { ...replay, removedSteps, values: stepValues }
    this.#defaults = checkedDefaults(job, schemas.options)
    this.name = name
    this.target = target
    this.client = client
    this.timed = timed
    this.beforeRun = schemas[beforeRun]
    this.data = new Values(`the data of ${job}`, schemas.data, { revalidates: schemas.revalidate })
    this.#dataNow = new Values(this.data.subject, schemas.data, { canAwait: false })
    this.result = schemas.result && new Values(`the result of ${job}`, schemas.result)
    for (const [signal, schema] of Object.entries(schemas.signals ?? {})) {
      this.signals.set(signal, new Values(`the signal ${signal} of ${job}`, schema))
    }
  }

  prepare(given: unknown): { readonly queue: DefinedTarget; readonly data: unknown } {
    let data: unknown
    try {
      data = this.#dataNow.store(given)
    } catch (error) {
      throw markOversize(error)
    }
    if (!(data instanceof Promise)) return { queue: this.target, data }
    // The caller awaits `checkedData` later.
    data.catch(() => {})
    const queue = Object.defineProperty({ ...this.target }, 'checkedData', { value: data })
    return { queue, data: this.data.copy(given) }
  }

  async checkData(data: unknown): Promise<unknown> {
    return await this.data.store(data)
  }

  optionsFor<Given extends object | undefined>(given: Given): Given {
    return withDefaultOptions(this.#defaults, given)
  }

  /** Validates the template of a scheduler, and returns it as the queue takes it. */
  async template(given: WithDurations<JobTemplate>): Promise<WithDurations<JobTemplate>> {
    // The schema's defaults are not stored, so that each of its jobs gets its own.
    const data = this.data.copy(given.data)
    await this.data.encode(given.data)
    return {
      ...given,
      data,
      opts: withDefaultOptions(schedulerDefaults(this.#defaults), given.opts),
    }
  }

  readResult(stored: unknown, run?: RunLink, step?: string): unknown {
    return readInRun(this.result ?? anyResult, stored, run, step)
  }

  signal(name: string): Values {
    return named(this.signals, name, `job ${this.name} in queue ${this.target.name}`, 'signal')
  }

  withResult(job: AddedJob): AddedJob {
    if (!this.result?.validates) return job
    return {
      ...job,
      waitUntilFinished: async options => this.readResult(await job.waitUntilFinished(options)),
    }
  }
}

const anyResult = new Values('the result')

export function named<T>(
  all: ReadonlyMap<string, T>,
  name: string,
  owner: string,
  noun: string,
): T {
  const found = all.get(name)
  if (found !== undefined) return found
  const known = [...all.keys()].join(', ') || 'none'
  const given = typeof name === 'object' ? `whose name is ${formatKind(name)}` : formatValue(name)
  throw invalid(`${owner} has no ${noun} ${given}; its definition has ${known}`)
}
