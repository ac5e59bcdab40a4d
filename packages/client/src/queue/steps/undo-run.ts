// A run of a handler that undoes its job. An undo is a closure, so the handler is replayed until it
// has passed all of them to `step.run`. No step starts (invariant STEP-20). Job threads import this
// file, so it imports almost nothing from the client.

import type { Clock, Timer } from '@klamm/base/env'
import { undoLabel } from '@klamm/protocol/job-output'
import type { JobStep, StepUndo } from '@klamm/protocol/jobs'
import { awaitJobHandler } from '../output/handler-chain.ts'
import type { StepContext, StepOptions } from '../types/flow-types.ts'
import { neverUnhandled } from './ended-runs.ts'
import { callStep, runningStep, stepError } from './step-function.ts'
import type { StepHistory, StepHost, StepRequest } from './step-host.ts'
import { hasEnded } from './step-replay.ts'

/** How long a replay may be silent, beyond twice the longest time that it took between steps. */
const silenceMs = 10 * 60_000
/** The same, once it may be awaiting a step that never ends. */
const blockedMs = 10_000

interface Found {
  readonly options: StepOptions | undefined
  readonly hasResult: boolean
}

/** A function cannot be copied between threads. Anything else is left for the host to refuse. */
export function withoutUndo(request: StepRequest): StepRequest {
  if (request.kind !== 'run' || typeof request.options?.undo !== 'function') return request
  return { ...request, options: { ...request.options, undo: undefined } }
}

export class UndoRun {
  /** The handler gets no further end of a step. */
  isReplayed = false
  readonly #host: StepHost
  readonly #clock: Clock
  /** By name, in the order in which they are undone. */
  readonly #wanted: Map<string, StepUndo>
  readonly #found = new Map<string, Found>()
  /** Resolves with the handler's error, if it has thrown. */
  readonly #replayed = Promise.withResolvers<unknown>()
  /** The calls of `step.run` that get no answer until the run ends. */
  readonly #held: ((error: Error) => void)[] = []
  readonly #gapMs: number
  #isBlocked = false
  #timer: Timer | undefined

  constructor(host: StepHost, clock: Clock, { undo = [], steps, patienceMs }: StepHistory) {
    this.#host = host
    this.#clock = clock
    this.#wanted = new Map(undo.map(each => [each.name, each]))
    this.#gapMs = Math.max(patienceMs, ...steps.map(({ gapMs = 0 }) => 2 * gapMs))
  }

  /** The name under which the current code runs, if an undo has led to it. */
  get running(): string | undefined {
    return runningStep(this)?.name
  }

  /** Call for each step that the handler begins. False if it must get the stored end. */
  holds(
    request: StepRequest,
    stored: JobStep | undefined,
    reject: (error: Error) => void,
  ): boolean {
    const { name, kind } = request
    if (this.running !== undefined)
      throw stepError(`an undo must not call a step, but calls ${name}`)
    const rank = this.#wanted.get(name)?.rank
    // The handler may have called the step again after a failure.
    const isEarlierCall = stored?.failedAt !== undefined && (stored.order ?? 0) < (rank ?? 0)
    if (kind === 'run' && rank !== undefined && !isEarlierCall && !this.#found.has(name)) {
      this.#found.set(name, { options: request.options, hasResult: Number.isInteger(rank) })
      if (this.#found.size === this.#wanted.size) this.#endReplay()
    }
    const isHeld = this.isReplayed || !hasEnded(stored)
    if (isHeld && kind === 'run') this.#held.push(reject)
    this.#isBlocked ||= isHeld
    this.#watch()
    return isHeld
  }

  /** Rejects with the error of the first undo that fails. */
  async run(handler: () => unknown, signal: AbortSignal): Promise<void> {
    if (this.#wanted.size === 0) return
    const aborts = new Set<AbortController>()
    signal.addEventListener('abort', () => {
      this.#endReplay()
      for (const controller of aborts) controller.abort(signal.reason)
    })
    this.#watch()
    const replayed = new Promise(resolve => resolve(handler()))
    void awaitJobHandler(replayed, () => this.#endReplay(), this.#endReplay)
    const cause = await this.#replayed.promise
    for (const { name, attempt } of this.#wanted.values()) {
      const { options, hasResult } = this.#found.get(name) ?? {}
      const result = hasResult ? await this.#host.read(name, undefined) : undefined
      signal.throwIfAborted()
      const undo = options?.undo
      if (typeof undo !== 'function') {
        const problem = `a replay of the handler did not call the step ${name} with an undo`
        throw new Error(`${problem}; restore its code, or skip it with the retry option force`, {
          cause,
        })
      }
      const work = (context: StepContext): unknown => undo(result, context)
      const settings = {
        owner: this,
        name: undoLabel(name),
        attempt,
        isRetry: false,
        options,
        clock: this.#clock,
      }
      await this.#host.trace(settings.name, () => callStep(work, settings, aborts))
      await this.#host.endUndo(name)
    }
  }

  /** Lets the handler leave its `finally` blocks and limiters. Until now, an undo may need them. */
  close(): void {
    this.isReplayed = true
    this.#timer?.cancel()
    for (const reject of this.#held.splice(0)) {
      reject(
        neverUnhandled(
          stepError('the job is being undone, so no step starts', 'ERR_JOB_CANCELLED'),
        ),
      )
    }
  }

  #watch(): void {
    this.#timer?.cancel()
    if (this.isReplayed) return
    // It may also be waiting for a limiter, so each attempt waits longer.
    const attempt = this.#wanted.values().next().value?.attempt ?? 1
    const ms = this.#gapMs + (this.#isBlocked ? attempt * blockedMs : silenceMs)
    this.#timer = this.#clock.setTimer(ms, () => this.#endReplay())
  }

  readonly #endReplay = (error?: unknown): void => {
    this.isReplayed = true
    this.#timer?.cancel()
    this.#replayed.resolve(error)
  }
}
