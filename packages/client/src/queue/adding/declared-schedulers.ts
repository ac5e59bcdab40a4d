// Sends the schedulers of a definition to partition 0, which decides whether they apply.

import {
  type Declarer,
  hasEnded,
  mayReplace,
  outranks,
  type SchedulerProblem,
} from '@klamm/protocol/declarations'
import { type JobOperations, jobLimits, type SchedulerDefinition } from '@klamm/protocol/jobs'
import { listCronRecords } from '../cluster/schedule-topic.ts'
import { maxListed, maxSkippedHeartbeats } from '../common/limits.ts'
import type { DefinedSchedulers } from '../definitions/definitions.ts'
import { isDenied } from '../errors/errors.ts'
import { asError } from '../errors/thrown.ts'
import { type DeclaredPart, definitionName, type Round } from '../setup/declaring.ts'
import type { Store } from '../store/store.ts'
import type { JobOptions } from '../types/types.ts'
import { schedulerDefinitionOf } from './schedulers.ts'

type Request = JobOperations['declareSchedulers'][0]

export interface SchedulersToDeclare {
  readonly build: string
  /** Whether another process of the build has opened the queue, and so declared them. */
  readonly isRestart: boolean
  readonly schedulers: DefinedSchedulers | undefined
}

interface Options extends SchedulersToDeclare {
  readonly adder: { checkAllowed(options: JobOptions): void }
}

export class DeclaredSchedulers implements DeclaredPart {
  readonly what = 'schedulers'
  readonly values: ReadonlyMap<string, string>
  readonly schedulerIds: readonly string[]
  readonly urgency: DeclaredPart['urgency']
  needsWorker = false
  readonly #store: Store
  readonly #options: Options
  #isDenied = false
  #isOpening = true
  /** The stored problems as JSON, and the heartbeats that have seen them unchanged. */
  #lasting: { readonly text: string; count: number } | undefined

  constructor(store: Store, options: Options) {
    const { build, schedulers } = options
    this.values = new Map(schedulers && [[this.what, build]])
    this.schedulerIds = [...(schedulers?.keys() ?? [])]
    this.urgency = schedulers && !options.isRestart ? 'changed' : 'unchanged'
    this.#store = store
    this.#options = options
  }

  async apply(round: Round): Promise<void> {
    try {
      if (!this.#isDenied) await this.#send(round)
    } catch (error) {
      this.#lasting = undefined
      if (!isDenied(error)) throw error
      // A worker often shares the definition with the service that may add jobs.
      this.#isDenied = true
      const { build, schedulers } = this.#options
      if (schedulers === undefined || round.running.schedulers?.by.build === build) return
      round.warn(
        'not authorized to add jobs to the queue: leaving its schedulers to another process',
      )
    }
  }

  async #send(round: Round): Promise<void> {
    const { context, operations } = this.#store
    const { schedulers } = this.#options
    const request = schedulers ? await this.#declaration(round, schedulers) : this.#omission(round)
    if (request === undefined) return
    const { changes, problems } = await operations.run(0, { op: 'declareSchedulers', ...request })
    for (const [scheduler, change] of changes) {
      context.core.env.log.info(`a declared scheduler was ${change}`, {
        queue: context.name,
        scheduler,
      })
    }
    for (const [id, problem] of problems)
      round.warn(`the declared scheduler ${id} was not set: ${problem}`)
  }

  #omission({ running, hasWorker, declarerOf }: Round): Request | undefined {
    const { build } = this.#options
    const [stored, by] = [running.schedulers, declarerOf(definitionName, build)]
    if (!stored?.ids.length || !by || !mayReplace(stored.by, by, running)) return undefined
    if (stored.omittedAt !== undefined)
      return hasWorker && stored.hadWorker && hasEnded(stored.by, running)
        ? { by, hasWorker }
        : undefined
    const { core, name } = this.#store.context
    const effect = stored.hadWorker
      ? 'a worker removes them once their build has ended, and schedulers: {} does so immediately'
      : 'unless another service declares them, remove them with schedulers: {}'
    core.env.log.warn(
      `the queue has declared schedulers, but this definition has none; ${effect}`,
      { queue: name },
    )
    return { by, hasWorker }
  }

  async #declaration(round: Round, all: DefinedSchedulers): Promise<Request | undefined> {
    const by = this.#declarer(round)
    if (by === undefined) return undefined
    const { data } = this.#store.format
    const schedulers: SchedulerDefinition[] = []
    const invalid: SchedulerProblem[] = []
    for (const [id, { repeat, template }] of all) {
      try {
        const job = await template()
        this.#options.adder.checkAllowed(job.opts ?? {})
        if (data.preparesEncoding) await data.prepareEncoding()
        schedulers.push(schedulerDefinitionOf(this.#store, id, repeat, job))
      } catch (error) {
        invalid.push([id, asError(error).message.slice(0, jobLimits.labelLength)])
      }
    }
    const elsewhere = await this.#elsewhere()
    return { by, schedulers, invalid, elsewhere, hasWorker: round.hasWorker }
  }

  /** Undefined if there is nothing to send. */
  #declarer({ running, hasWorker, declarerOf, warn }: Round): Declarer | undefined {
    const [stored, by] = [running.schedulers, declarerOf(this.what, this.#options.build)]
    if (by === undefined) return undefined
    const replaces = mayReplace(stored?.by, by, running)
    const needsWorker = outranks(stored?.by, by) && stored?.by.build !== by.build
    // A definition is also opened just before its worker starts, so the first round is silent.
    if (needsWorker && this.needsWorker)
      warn(
        'the schedulers of this definition do not apply, because a worker of another build has declared them, and this process has none',
      )
    this.needsWorker = needsWorker && (this.#isOpening || this.needsWorker)
    this.#isOpening = false
    if (stored === undefined || stored.by.build !== by.build) return replaces ? by : undefined
    // The later start stays, so that no worker of a build that was rolled back wins against it.
    if (by.isOwner && !stored.by.isOwner && stored.hadWorker)
      return {
        ...by,
        process: stored.by.process,
        workerSince: Math.max(by.workerSince ?? 0, stored.by.since),
      }
    if (outranks(by, stored.by) || (replaces && stored.by.process !== by.process)) return by
    if (!stored.hadWorker && hasWorker) return stored.by
    // Any process of the build sets those that are missing, as after a conflicting one was removed.
    const count = running.existing.filter(([, isDeclared]) => isDeclared).length
    const isDue = this.#isRetryDue(JSON.stringify([stored.problems, running.existing]))
    return isDue && (count < this.schedulerIds.length || stored.problems.length > 0)
      ? stored.by
      : undefined
  }

  /** The intervals double while nothing changes. */
  #isRetryDue(text: string): boolean {
    if (this.#lasting?.text !== text) this.#lasting = { text, count: 0 }
    const count = ++this.#lasting.count
    return count < maxSkippedHeartbeats
      ? Number.isInteger(Math.log2(count))
      : count % maxSkippedHeartbeats === 0
  }

  async #elsewhere(): Promise<string[]> {
    const { leaders, context } = this.#store
    const ids = this.schedulerIds
    if (ids.length === 0) return []
    const stored = await leaders.each(async at =>
      at === 0 ? [] : (await leaders.query(at, { op: 'declarations', ids })).existing,
    )
    const records = await listCronRecords(context, maxListed).catch((error: unknown) => {
      if (isDenied(error)) return []
      throw error
    })
    const taken = new Set([...stored.flat().map(([id]) => id), ...records.map(({ id }) => id)])
    return ids.filter(id => taken.has(id))
  }
}
