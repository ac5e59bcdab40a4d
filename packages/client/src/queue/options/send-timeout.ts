// The option `sendTimeout`. It ends the caller's wait, and not a request in flight.

import type { Timer } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import { nodeClock } from '../../default-env.ts'
import { KafkaError } from '../../errors.ts'
import { mustBe } from '../../option-checks.ts'
import type { KafkaOptions } from '../../options.ts'
import { msOf } from '../common/durations.ts'
import { maxTimerMs } from '../common/limits.ts'
import { queueLink } from '../definitions/definitions.ts'
import type { AddOptions } from '../types/types.ts'

/** A wrapper or a test double of `Kafka` may lack the method. */
type Origin = { origin?(): { readonly options: KafkaOptions } }

/** The limit of one call. Its methods return their argument, and add no wait that could reorder. */
export interface SendLimit {
  /** Starts the time, on the client's clock. */
  start<Client extends object>(client: Client): Client
  /** Call just before sending. Throws if the caller has learned that nothing was stored. */
  sending<Target>(target: Target): Target
}

export interface Timed {
  <T>(
    call: (limit: SendLimit) => Promise<T>,
    options?: Pick<AddOptions, 'db' | 'transaction'>,
  ): Promise<T>
  /** That of an open queue. It knows why the cluster does not answer. */
  readonly core?: ClientCore | undefined
}

/** The `Timed` of a definition's job, which a flow takes from its first job. */
export const sendLimit: unique symbol = Symbol.for('klamm.sendLimit')

const defaultMs = 15_000

export const noLimit: SendLimit = { start: client => client, sending: target => target }

/** With a `core`, the time starts at the call. Throws ERR_INVALID_ARGUMENT. */
export function sendTimeoutOf(
  subject: string,
  given: unknown = defaultMs,
  core?: ClientCore,
): Timed {
  if (given === false) return Object.assign<Timed, object>(call => call(noLimit), { core })
  const ms = msOf('sendTimeout', given)
  if (!(Number.isInteger(ms) && ms > 0 && ms <= maxTimerMs))
    throw mustBe('sendTimeout', "false, or a duration from 1 ms to 24 days, such as '15s'", given)
  // A write that went on after its caller's rollback would be outside the transaction.
  const timed: Timed = (call, options) =>
    (options?.db ?? options?.transaction) ? call(noLimit) : limited(subject, ms, core, call)
  return Object.assign(timed, { core })
}

export function timedFlow(jobs: unknown): Timed {
  const queue = Array.isArray(jobs) ? jobs[0]?.queue : undefined
  return queue?.[sendLimit] ?? queue?.[queueLink]?.timed ?? sendTimeoutOf('a flow')
}

function limited<T>(
  subject: string,
  ms: number,
  core: ClientCore | undefined,
  call: (limit: SendLimit) => Promise<T>,
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  let error: KafkaError | undefined
  let mayBeStored = false
  let problem = core?.problem
  const expire = (): void => {
    const what = `the cluster has not confirmed the call within its sendTimeout of ${ms} ms`
    const outcome = mayBeStored ? 'it may have been stored, or be stored later' : 'nothing was sent'
    const message = `${subject}: ${what}; ${outcome}`
    error = new KafkaError('ERR_DELIVERY_TIMEOUT', message, { mayBeStored })
    reject(problem?.explain(error) ?? error)
  }
  let timer: Timer | undefined = core?.env.clock.setTimer(ms, expire)
  const limit: SendLimit = {
    start(client) {
      timer ??= ((client as Origin).origin?.().options.env?.clock ?? nodeClock).setTimer(ms, expire)
      return client
    },
    sending(target) {
      if (error !== undefined) throw error
      mayBeStored = true
      problem ??= (target as { [queueLink]?: { timed: Timed } })[queueLink]?.timed.core?.problem
      return target
    },
  }
  const fail = (cause: unknown): void => {
    timer?.cancel()
    reject(cause)
  }
  try {
    call(limit).then(result => {
      timer?.cancel()
      resolve(result)
    }, fail)
  } catch (cause) {
    // Invalid jobs are refused synchronously.
    fail(cause)
  }
  return promise
}
