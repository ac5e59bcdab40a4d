// Tries several broker addresses and finds the first that accepts a connection. Each attempt starts
// when the previous one has failed or is slow, so an address that drops packets delays the search
// by at most a second.

import type { Clock } from '@klamm/base/env'
import { isHandedOver, KafkaError } from '../errors.ts'
import { nextCandidateMs } from '../limits.ts'

export interface Candidate {
  /** Rejects with KafkaError if the connection attempt fails. */
  ready(): Promise<void>
}

/** Resolves with the first candidate to connect. Rejects with KafkaError if all fail. */
export function firstReady<C extends Candidate>(
  clock: Clock,
  candidates: readonly C[],
): Promise<C> {
  const { promise, resolve, reject } = Promise.withResolvers<C>()
  const errors: unknown[] = []
  let started = 0
  let isOver = false
  let timer = clock.setTimer(0, () => {})
  const next = (): void => {
    timer.cancel()
    const candidate = candidates[started]
    if (isOver || candidate === undefined) return
    started += 1
    if (started < candidates.length) timer = clock.setTimer(nextCandidateMs, next)
    candidate.ready().then(
      () => {
        isOver = true
        timer.cancel()
        resolve(candidate)
      },
      (error: unknown) => {
        errors.push(error)
        if (errors.length === candidates.length) {
          timer.cancel()
          reject(noBrokerError(errors))
        } else next()
      },
    )
  }
  next()
  return promise
}

/**
 * Returns the error to report when all connection attempts have failed. A non-retriable error, such
 * as failed authentication, takes precedence over the generic connection error.
 */
function noBrokerError(errors: readonly unknown[]): unknown {
  const permanent = errors.find(
    error => KafkaError.is(error) && (!error.retriable || isHandedOver(error)),
  )
  if (permanent !== undefined) return permanent
  if (errors.length === 1) return errors[0]
  const texts = errors.map(error => (error instanceof Error ? error.message : `${error}`))
  return new KafkaError('ERR_CONNECTION', `no broker can be reached: ${texts.join('; ')}`, {
    cause: new AggregateError(errors, 'every connection attempt failed'),
  })
}
