// Starts the sleeps, events and invocations of one attempt, and asks the store for their ends.

import { backoffMs, present } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import { type JobOperations, type StepWait, stepStartOf } from '@klamm/protocol/jobs'
import { KafkaError } from '../../../errors.ts'
import { pause } from '../../../network/retry.ts'
import { within } from '../../../network/with-timeout.ts'
import { withHeaders } from '../../adding/job-adder.ts'
import { fullDiskBackoff, lateInvokeMs, stepPollMs } from '../../common/limits.ts'
import { checkedDataOf } from '../../definitions/definitions.ts'
import { markOversize } from '../../errors/thrown.ts'
import { maxOperationsLength } from '../../store/operations.ts'
import type { StepRequest } from '../step-host.ts'
import { timedWaitOf } from '../step-requests.ts'
import type { StepClaim } from './step-claim.ts'
import type { StepEnds } from './step-ends.ts'

export class StepWaits {
  readonly #claim: StepClaim
  readonly #ends: StepEnds
  /** The waits that the store has not confirmed, and those of them that have not been sent. */
  readonly #unconfirmed = new Map<string, StepWait>()
  #unsent: StepWait[] = []
  #waitsLength = 0
  readonly #openWaits = new Set<string>()
  readonly #preparing = new Set<Promise<unknown>>()
  /** The errors of invocations that could not be prepared, until they are stored as failures. */
  readonly #refusals = new Map<string, unknown>()
  #isWatching = false
  #poll: Timer | undefined

  constructor(claim: StepClaim, ends: StepEnds) {
    this.#claim = claim
    this.#ends = ends
  }

  unconfirmed(name: string): StepWait | undefined {
    return this.#unconfirmed.get(name)
  }

  failing(name: string): void {
    this.#refusals.delete(name)
  }

  ended(name: string): void {
    this.#openWaits.delete(name)
  }

  close(): void {
    this.#poll?.cancel()
  }

  prepare(name: string): Promise<void> {
    const prepared = this.#prepare(name)
    if (this.#claim.begun.get(name)?.request.kind !== 'invoke') return prepared
    this.#preparing.add(prepared)
    prepared.catch((error: unknown) => this.#refusals.set(name, markOversize(error)))
    return prepared.finally(() => this.#preparing.delete(prepared))
  }

  watch(): void {
    this.#isWatching = true
    this.refresh()
  }

  /** Sends the new waits, and asks whether any wait has ended. */
  refresh(): void {
    if (!this.#isWatching || this.#claim.isClosed || this.#openWaits.size === 0) return
    this.#poll?.cancel()
    // A failure has ended the attempt already, with its error.
    this.#startWaits().then(({ ends, dueInMs = stepPollMs, due = [] }) => {
      if (this.#claim.isClosed) return
      const { clock } = this.#claim.store.context.core.env
      this.#poll?.cancel()
      this.#poll = clock.setTimer(Math.min(dueInMs, stepPollMs), () => this.refresh())
      for (const [name, order] of due) {
        // The others are read from the store.
        if (!this.#openWaits.has(name) || order !== this.#ends.nextOrder) break
        const { kind, after, gapMs, startedAt } = this.#claim.stepOf(name)
        this.#ends.add({ name, kind, after, gapMs, startedAt, order, endedAt: startedAt })
      }
      this.#ends.catchUp(ends)
    }, ignore)
  }

  /**
   * For a handler that has returned: adds the jobs that it has invoked without awaiting them.
   * Rejects if one of them cannot be added.
   */
  flush(): Promise<unknown> | undefined {
    const isInvoking = (): boolean =>
      [...this.#unconfirmed.values()].some(({ kind }) => kind === 'invoke')
    const isDue = this.#preparing.size > 0 || this.#refusals.size > 0 || isInvoking()
    if (!isDue) return undefined
    const { clock } = this.#claim.store.context.core.env
    const what = `preparing a step.invoke that job ${this.#claim.held.job.id} has not awaited`
    return within(Promise.allSettled(this.#preparing), clock, lateInvokeMs, what).then(() => {
      for (const error of this.#refusals.values()) throw error
      return this.#startInvoked()
    })
  }

  /** Waits for disk space, for as long as the claim is valid. */
  async #startInvoked(): Promise<void> {
    const { env, scope } = this.#claim.store.context.core
    for (let refusals = 1; ; refusals++) {
      // A request that is under way may still be refused.
      this.#unsent = [...this.#unconfirmed.values()]
      const { noSpace } = await this.#startWaits()
      if (noSpace === undefined) return
      this.#claim.held.holder?.onDiskFull?.(noSpace, this.#waitsLength)
      const delayMs = backoffMs(fullDiskBackoff, refusals, env.random)
      await pause(env.clock, delayMs, { closed: scope.signal })
    }
  }

  /** An invocation that a full disk refuses goes with the next request, or with the outcome. */
  async #startWaits(): Promise<Exclude<JobOperations['startWaits'][1], false>> {
    const waits = this.#unsent
    this.#unsent = []
    const { claim } = this.#claim.held.job
    const result = await this.#claim
      .send({ op: 'startWaits', claim, waits })
      .catch(this.#claim.failed)
    if (waits.length > 0 && result.noSpace === undefined) this.#claim.run?.progressed()
    for (const wait of waits) {
      if (result.noSpace !== undefined && wait.kind === 'invoke') this.#unsent.push(wait)
      else if (this.#unconfirmed.delete(wait.name)) this.#waitsLength -= JSON.stringify(wait).length
    }
    return result
  }

  async #prepare(name: string): Promise<void> {
    const { request, startedAt = 0 } = this.#claim.begun.get(name) ?? {}
    if (request === undefined || request.kind === 'run') return
    if (!this.#ends.get(name)) {
      const wait =
        request.kind === 'invoke'
          ? await this.#invocationOf(request, startedAt)
          : timedWaitOf(request, startedAt)
      this.#await(Object.assign(wait, stepStartOf(request), { replay: this.#claim.replay }))
    }
    if (this.#ends.get(name)?.endedAt === undefined) this.#openWaits.add(name)
  }

  #await(wait: StepWait): void {
    const length = this.#waitsLength + JSON.stringify(wait).length
    const limit = maxOperationsLength / 2
    if (length > limit) {
      const problem = `invokes jobs with more than ${limit} bytes at once, with their data in base64`
      throw new KafkaError('MESSAGE_TOO_LARGE', `job ${this.#claim.held.job.id} ${problem}`)
    }
    this.#waitsLength = length
    this.#unconfirmed.set(wait.name, wait)
    this.#unsent.push(wait)
  }

  #invocationOf(
    request: Extract<StepRequest, { kind: 'invoke' }>,
    startedAt: number,
  ): Promise<StepWait> {
    const { name, options: opts = {}, data, dataError } = request
    if (dataError !== undefined) throw new KafkaError('ERR_SERIALIZATION', dataError)
    const { host } = this.#claim
    // A later step may cancel or signal the child while its queue is being opened. That reaches
    // only the jobs that were added before it, so the child counts as added when its step began.
    const queueName = typeof request.queue === 'string' ? request.queue : request.queue?.name
    const open =
      opts.jobId === undefined
        ? undefined
        : (host.storeNow(request.queue) ?? host.openStore(queueName))
    const addedAt = open?.adder.earlyIds.next() ?? Math.floor(startedAt)
    return host.withStores([request.queue], 'step.invoke', async ([store]) => {
      const { adder } = present(store, 'each queue has a store')
      await adder.whenSerializable({ signal: this.#claim.ended })
      const checked = checkedDataOf(request.queue)
      const given = { name: opts.name ?? name, data: checked ? await checked : data, opts }
      const job = adder.prepare(given, 'early', addedAt)
      const headers = await adder.traced(1, async headers => headers)
      return {
        kind: 'invoke' as const,
        name,
        ...adder.placeOf(job),
        job: withHeaders(job, headers),
      }
    })
  }
}

function ignore(): void {}
