// The option `sendTimeout` of definitions. It ends the caller's wait, and not a request in flight.

import type { Timer } from '@klamm/base/env'
import { nodeClock } from '../default-env.ts'
import { KafkaError } from '../errors.ts'
import type { Kafka } from '../kafka.ts'
import { mustBe } from '../option-checks.ts'
import { msOf } from '../queue/common/durations.ts'
import { maxTimerMs } from '../queue/common/limits.ts'
import type { AddOptions } from '../queue/types/types.ts'

/** The limit of one call. Its methods return their argument, and add no wait that could reorder. */
export interface SendLimit {
  /** Starts the time, on the client's clock. */
  start<Client extends Partial<Kafka>>(client: Client): Client
  /** Call just before sending. Throws if the caller has learned that nothing was stored. */
  sending<Target>(target: Target): Target
}

export type Timed = <T>(
  call: (limit: SendLimit) => Promise<T>,
  options?: Pick<AddOptions, 'db' | 'transaction'>,
) => Promise<T>

const defaultMs = 15_000

export const noLimit: SendLimit = { start: client => client, sending: target => target }

/** Throws ERR_INVALID_ARGUMENT. */
export function sendTimeoutOf(subject: string, given: unknown = defaultMs): Timed {
  if (given === false) return call => call(noLimit)
  const ms = msOf('sendTimeout', given)
  if (!(Number.isInteger(ms) && ms > 0 && ms <= maxTimerMs))
    throw mustBe('sendTimeout', "false, or a duration from 1 ms to 24 days, such as '15s'", given)
  // A write that went on after its caller's rollback would be outside the transaction.
  return (call, options) =>
    (options?.db ?? options?.transaction) ? call(noLimit) : limited(subject, ms, call)
}

function limited<T>(
  subject: string,
  ms: number,
  call: (limit: SendLimit) => Promise<T>,
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  let timer: Timer | undefined
  let error: KafkaError | undefined
  let mayBeStored = false
  const expire = (): void => {
    const problem = `the cluster has not confirmed the call within its sendTimeout of ${ms} ms`
    const outcome = mayBeStored ? 'it may have been stored, or be stored later' : 'nothing was sent'
    const message = `${subject}: ${problem}; ${outcome}`
    error = new KafkaError('ERR_DELIVERY_TIMEOUT', message, { mayBeStored })
    reject(error)
  }
  const limit: SendLimit = {
    start(client) {
      timer ??= (client.origin?.().options.env?.clock ?? nodeClock).setTimer(ms, expire)
      return client
    },
    sending(target) {
      if (error !== undefined) throw error
      mayBeStored = true
      return target
    },
  }
  void call(limit)
    .then(resolve, reject)
    .then(() => timer?.cancel())
  return promise
}
