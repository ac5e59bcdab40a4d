// Declares the settings and schedulers of an open queue. `kafka.queue` does so once. A definition
// retries in the background, so that `add` does not depend on it. It then sends heartbeats, and
// declares again when the build that had replaced its values has ended.

import { type ProcessInfo, waitAtMost } from '@klamm/base/env'
import { type Declarations, type Declarer, declarationLimits } from '@klamm/protocol/declarations'
import { KafkaError } from '../../errors.ts'
import { unlessAborted } from '../../network/with-timeout.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { declareWaitMs, maxClockReadMs } from '../common/limits.ts'
import { hasCode, isDenied } from '../errors/errors.ts'
import {
  declaredAtAge,
  noteDeclaration,
  type OwnDeclarations,
  ownDeclarations,
} from './own-declarations.ts'
import { leadersOf } from './upkeep.ts'

/** The settings, or the schedulers. */
export interface DeclaredPart {
  readonly what: string
  /** The values by which a later opening in this process supersedes this one. */
  readonly values: ReadonlyMap<string, unknown>
  readonly schedulerIds?: readonly string[] | undefined
  /** How long opening waits for it. `required`: until it is applied, and it rejects otherwise. */
  readonly urgency: keyof typeof declareWaitMs | 'required'
  /** Whether a value of it does not apply until this process has a worker. */
  readonly needsWorker: boolean
  apply(round: Round): Promise<void>
}

export interface Round {
  readonly running: Declarations
  /** Whether this open queue has started a worker. */
  readonly hasWorker: boolean
  /** Undefined if this process has declared another value since. */
  declarerOf(name: string, value: unknown): Declarer | undefined
  /** Logs each text once. */
  warn(text: string): void
}

/** Each of its declarations replaces the one before. */
const unknownProcess: ProcessInfo = { id: 'unknown', ageMs: () => 0 }

/** Stands in for the answer of partition 0. */
export const noDeclarations: Declarations = {
  now: 0,
  builds: [],
  isComplete: false,
  revision: 0,
  existing: [],
}

/** The name under which a process notes its latest definition of a queue. */
export const definitionName = 'definition'

export class Declaring {
  readonly build: string | undefined
  /** Whether this build was already the queue's newest one. */
  readonly isRestart: boolean
  readonly #context: QueueContext
  readonly #process: ProcessInfo
  readonly #own: OwnDeclarations
  /** Those that heartbeats apply. */
  readonly #parts = new Set<DeclaredPart>()
  /** The settings of `kafka.queue`, which has no heartbeats. */
  #ofCall: DeclaredPart | undefined
  #isBeating = false
  #withWorker: Promise<unknown> | undefined

  constructor(context: QueueContext, build: string | undefined, newestBuild: string | undefined) {
    const { core, topics } = context
    this.build = build
    this.isRestart = build === newestBuild
    this.#context = context
    this.#process = core.env.process ?? { ...unknownProcess }
    this.#own = ownDeclarations(
      this.#process,
      core.metadata.cached(topics.normal)?.topicId ?? topics.normal,
    )
    if (build !== undefined)
      noteDeclaration(this.#own, definitionName, build, this.#process.ageMs())
  }

  async add(part: DeclaredPart, signal?: AbortSignal): Promise<void> {
    for (const [name, value] of part.values) {
      noteDeclaration(this.#own, name, value, this.#process.ageMs())
    }
    await unlessAborted(this.#applyNow(part), signal)
  }

  #applyNow(part: DeclaredPart): Promise<unknown> {
    const { core } = this.#context
    const { urgency } = part
    const first = this.#first(part)
    return urgency === 'required'
      ? first
      : waitAtMost(first, core.env.clock, declareWaitMs[urgency], () => {
          if (urgency === 'changed')
            this.#warn(
              `the declared ${part.what} are not applied yet; the cluster is slow or unavailable`,
            )
        })
  }

  /** Applies the parts without waiting for the next heartbeat. */
  async refresh(): Promise<void> {
    if (this.#parts.size === 0) return
    const parts = [...this.#parts]
    const round = this.#round(parts.flatMap(({ schedulerIds = [] }) => schedulerIds))
    for (const part of parts) {
      try {
        await part.apply(await round)
      } catch (error) {
        // The calls that an outage affects report it.
        if (!isTransient(error)) this.#failed(part, error)
      }
    }
  }

  /**
   * Declares again, as a process with a worker. Resolves when the values that had waited for that
   * apply, so that the worker does not start with the earlier rate. The rest is only recorded.
   * An operator is no owner: its values last until the next deploy.
   */
  onWorker(isOwner = true): Promise<unknown> {
    if (this.#withWorker !== undefined) return this.#withWorker
    const { core } = this.#context
    if (isOwner || this.#own.worker === undefined) this.#own.worker = { isOwner }
    const parts = [...this.#parts].concat(this.#ofCall ?? [])
    const waiting = parts.filter(({ needsWorker }) => needsWorker)
    const applied = Promise.all(
      waiting.map(part => this.#applyNow(part).catch(error => this.#failed(part, error))),
    )
    if (parts.some(({ values }) => values.size > 0)) {
      const recorded = applied.then(() => (this.#ofCall ? this.#recordCall() : this.refresh()))
      // An owner must be recorded before it works: it may be gone by its first heartbeat.
      if (isOwner) this.#withWorker = waitAtMost(recorded, core.env.clock, declareWaitMs.changed)
    }
    this.#withWorker ??= applied
    return this.#withWorker
  }

  async #first(part: DeclaredPart): Promise<void> {
    // Opening does not wait long for unchanged values, so a worker may start meanwhile.
    const hadWorker = this.#withWorker !== undefined
    try {
      const round = this.build === undefined ? this.#roundOfCall() : this.#round(part.schedulerIds)
      await part.apply(await round)
    } catch (error) {
      const isInvalid = this.build === undefined && hasCode(error, 'INVALID_CONFIG')
      if (isInvalid || part.urgency === 'required') throw error
      if (part.urgency === 'changed') this.#failed(part, error)
    }
    if (this.build !== undefined) return this.#keep(part)
    this.#ofCall = part
    if (!hadWorker && this.#withWorker !== undefined) await this.#recordCall()
  }

  /** Marks the settings of `kafka.queue` as those of a worker. */
  async #recordCall(): Promise<void> {
    const part = this.#ofCall
    try {
      await part?.apply(await this.#roundOfCall())
    } catch (error) {
      if (part && !isTransient(error)) this.#failed(part, error)
    }
  }

  #failed(part: DeclaredPart, error: unknown): void {
    if (isDenied(error) || hasCode(error, 'ERR_CLOSED')) this.#parts.delete(part)
    if (
      this.#context.core.scope.signal.aborted ||
      (isDenied(error) && part.urgency === 'unchanged')
    )
      return
    this.#warn(`the declared ${part.what} could not be applied: ${(error as Error).message}`)
  }

  #keep(part: DeclaredPart): void {
    const { env, scope } = this.#context.core
    this.#parts.add(part)
    if (this.#isBeating) return
    this.#isBeating = true
    scope.spawn('declaring the settings of a queue', async signal => {
      while (this.#parts.size > 0) {
        await (env.clock.background ?? env.clock).sleep(declarationLimits.heartbeatMs, signal)
        await unlessAborted(this.refresh(), signal)
      }
      this.#isBeating = false
    })
  }

  /** `kafka.queue` counts from the call, and also works while partition 0 is offline. */
  async #roundOfCall(): Promise<Round> {
    const asked = this.#round(undefined).catch(() => undefined)
    const answer = await waitAtMost(asked, this.#context.core.env.clock, declareWaitMs.unchanged)
    const running = answer?.running ?? noDeclarations
    const by = this.#declarer(running.now, running.now)
    return {
      running,
      hasWorker: this.#withWorker !== undefined,
      declarerOf: () => by,
      warn: text => this.#warn(text),
    }
  }

  /** Hosts' clocks differ, so a process's start is its age before the time of one broker. */
  async #round(ids: readonly string[] | undefined): Promise<Round> {
    const [{ build }, process] = [this, this.#process]
    using leaders = await leadersOf(this.#context)
    for (let attempt = 1; ; attempt++) {
      const sentMs = process.ageMs()
      const running = await leaders.query(0, {
        op: 'declarations',
        build,
        ids: ids?.length ? ids : undefined,
      })
      const ageMs = process.ageMs()
      if (ageMs - sentMs > maxClockReadMs && attempt < 3) continue
      const declarerOf = (name: string, value: unknown): Declarer | undefined => {
        const atMs = declaredAtAge(this.#own, name, value)
        if (atMs === undefined) return undefined
        return this.#declarer(Math.max(1, Math.round(running.now - ageMs + atMs)), running.now)
      }
      return {
        running,
        hasWorker: this.#withWorker !== undefined,
        declarerOf,
        warn: text => this.#warn(text),
      }
    }
  }

  #declarer(since: number, now: number): Declarer {
    const [{ worker }, by] = [this.#own, { process: this.#process.id, since, build: this.build }]
    if (worker === undefined) return by
    return { ...by, workerSince: since, ...(worker.isOwner && { since: now, isOwner: true }) }
  }

  #warn(text: string): void {
    const { warnings } = this.#own
    if (warnings.has(text)) return
    if (warnings.size >= 2 * declarationLimits.schedulers) warnings.clear()
    warnings.add(text)
    warnOf(this.#context, text)
  }
}

export function warnOf({ core: { env }, name }: QueueContext, text: string): void {
  env.log.warn(text, { queue: name })
}

function isTransient(error: unknown): boolean {
  return KafkaError.is(error) && (error.retriable || error.code === 'UNKNOWN_TOPIC_OR_PARTITION')
}
