// Carries out the steps that have no stored end: starts waits, calls functions, retries them, and
// has their results and failures stored. Job threads import this file.

import { AsyncResource } from 'node:async_hooks'
import type { JobStep } from '@klamm/protocol/jobs'
import { errorFields, errorText, isUnrecoverable } from '../common/thrown.ts'
import { neverUnhandled } from './ended-runs.ts'
import type { Call } from './run-calls.ts'
import type { RunParts } from './run-parts.ts'
import { storeThrown } from './step-errors.ts'
import { callStep, stepError } from './step-function.ts'
import { withoutUndo } from './undo-run.ts'

export class StepAttempts {
  /** A wait has begun that the host does not watch yet. */
  isWatchDue = false
  readonly #run: RunParts
  /** The controllers of the signals of the running functions. */
  readonly #aborts = new Set<AbortController>()
  /** Set once the worker is closing: the calls whose functions are left to the next worker. */
  #parked: [call: Call, attempt: number][] | undefined

  constructor(run: RunParts) {
    this.#run = run
  }

  get isStopping(): boolean {
    return this.#parked !== undefined
  }

  get hasParked(): boolean {
    return !!this.#parked?.length
  }

  /** Whether a function with a signal is running. */
  get isAbortable(): boolean {
    return this.#aborts.size > 0
  }

  start(call: Call, stored: JobStep | undefined): void {
    call.task = this.#run.calls.track(this.#start(call, stored))
  }

  /** No function of an outermost step starts from now on. */
  stop(): void {
    this.#parked ??= []
  }

  /** Starts the functions that `stop` has held back. */
  resume(): void {
    const parked = this.#parked ?? []
    this.#parked = undefined
    for (const [call, attempt] of parked) call.task = this.#try(call, attempt)
  }

  abort(reason: unknown): void {
    const { calls } = this.#run
    if (this.hasParked) neverUnhandled(reason)
    for (const [call] of this.#parked?.splice(0) ?? []) calls.refuse(call, reason)
    for (const controller of this.#aborts) controller.abort(reason)
    for (const call of calls.waiting.keys()) calls.endIfInner(call)
  }

  async #start(call: Call, stored: JobStep | undefined): Promise<void> {
    const { host, calls, failures } = this.#run
    const begun = host.begin(withoutUndo(call.request))
    // Both calls are made at once, so that the host has them if the handler returns without a wait.
    const prepared = call.work === undefined ? host.prepare(call.request.name) : undefined
    const preparing = prepared?.then(undefined, (thrown: unknown) => ({ thrown }))
    if (call.request.kind === 'invoke') call.checked = begun.catch(() => {})
    try {
      await begun
    } catch (error) {
      const isMisuse = (error as { code?: string })?.code !== 'ERR_UNSUPPORTED_VERSION'
      call.failure = { thrown: error }
      return calls.refuse(call, isMisuse ? failures.misuse(error) : error)
    }
    const refusal = preparing && (await preparing)
    const attempt = (stored?.attemptsMade ?? 0) + 1
    if (refusal !== undefined) {
      // A handler that has ended cannot catch the failure, so a retry must not get it.
      if (calls.state !== 'running') return
      call.checked = this.#fail(call, refusal.thrown, attempt)
      await call.checked
    } else if (call.work === undefined) {
      if (call.end === undefined) calls.waiting.set(call, undefined)
      this.isWatchDue = true
      if (calls.aborted !== undefined) calls.endIfInner(call)
      else if (calls.state === 'draining' && call.outer !== undefined) host.watch()
    } else if (stored?.retryInMs) this.#backOff(call, attempt, stored.retryInMs)
    else await this.#try(call, attempt)
  }

  async #try(call: Call, attempt: number): Promise<void> {
    const { owner, host, clock, calls, places } = this.#run
    const { request, work } = call
    if (calls.aborted !== undefined) return calls.refuse(call, calls.aborted.reason)
    if (request.kind !== 'run' || work === undefined || calls.state === 'suspended') return
    if (this.#parked && !call.outer && calls.state === 'running')
      return void this.#parked.push([call, attempt])
    const { name, options } = request
    const isRetry = call.isRetry || attempt > 1
    const settings = { owner, name, attempt, isRetry, options, clock }
    try {
      if (options?.undo !== undefined) await this.#registerUndo(name)
      await host.trace(name, async () => {
        places.running.set(name, call.outer?.name)
        try {
          call.result = { value: await callStep(work, settings, this.#aborts) }
        } finally {
          places.running.delete(name)
        }
        await this.#save(name, call.result.value)
      })
    } catch (error) {
      await this.#fail(call, error, attempt)
    }
  }

  async #registerUndo(name: string): Promise<void> {
    const { host, calls } = this.#run
    await host.registerUndo(name)
    if (calls.aborted !== undefined) throw calls.aborted.reason
    if (calls.state === 'closed')
      throw stepError(`the step ${name} has not started before the end of its handler`)
  }

  /** If a value cannot be stored, a retry would only repeat the effects of the step. */
  #save(name: string, value: unknown): Promise<void> {
    return this.#run.host.save(name, value).catch((error: { code?: string }) => {
      const isLasting = error?.code === 'ERR_SERIALIZATION' || error?.code === 'MESSAGE_TOO_LARGE'
      throw isLasting ? this.#run.failures.misuse(error) : error
    })
  }

  async #fail(call: Call, thrown: unknown, attempt: number): Promise<void> {
    const { host, calls, failures } = this.#run
    // The abort may be why it has failed, and another run of the handler will not have that.
    if (calls.aborted !== undefined) return calls.refuse(call, thrown)
    const { request } = call
    const attempts = request.kind === 'run' ? request.options?.attempts : undefined
    const fields = errorFields(thrown)
    const isLasting = isUnrecoverable(fields) || failures.isMisuse(thrown)
    const isRetried = !isLasting && attempt < (attempts ?? 1)
    call.failure = { thrown }
    try {
      const delayMs = await host.fail(request.name, {
        error: errorText(fields),
        thrown: storeThrown(thrown, failures.classes),
        fields,
        isFinal: isLasting || attempts !== undefined,
        isRetried,
      })
      if (isRetried) this.#backOff(call, attempt + 1, delayMs ?? 0)
    } catch (error) {
      calls.refuse(call, error)
    }
  }

  #backOff(call: Call, attempt: number, delayMs: number): void {
    const { clock, calls } = this.#run
    if (!calls.serves(call)) return
    if (delayMs === 0) {
      call.task = calls.track(this.#try(call, attempt))
      return
    }
    const retry = AsyncResource.bind(() => {
      // A timer has a longest delay.
      calls.waiting.delete(call)
      this.#backOff(call, attempt, Math.max(0, delayMs - (2 ** 31 - 1)))
    })
    calls.waiting.set(call, clock.setTimer(delayMs, retry))
  }
}
