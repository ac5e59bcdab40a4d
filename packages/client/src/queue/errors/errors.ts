// The queue's own errors.

import { holdText, type StepHold } from '@klamm/protocol/job-holds'
import { KafkaError } from '../../errors.ts'
import { asError } from './thrown.ts'

export { UnrecoverableError } from './unrecoverable.ts'

export function needsKlamm(feature: string): KafkaError {
  const message = `${feature} needs a Klamm cluster, but the brokers are Apache Kafka`
  return new KafkaError('ERR_UNSUPPORTED_VERSION', message)
}

export function cancelledError(id: string): KafkaError {
  return new KafkaError('ERR_JOB_CANCELLED', `job ${id} was cancelled`)
}

export function lockLostError(id: string, cause: unknown): KafkaError {
  const message = `job ${id} lost its lock and may run again: ${asError(cause).message}`
  return new KafkaError('ERR_LOCK_LOST', message, { cause })
}

export function heldError(id: string, hold: StepHold): KafkaError {
  const { cause, remedy } = holdText(hold)
  return new KafkaError('ERR_HANDLER', `job ${id} is held: ${cause}. ${remedy}`)
}

export function workerClosedError(): KafkaError {
  return new KafkaError('ERR_CLOSED', 'the worker was closed before the job had finished')
}

export function waitTimeoutError(queue: string, id: string, ms: number, hint = ''): KafkaError {
  const message =
    `timed out after ${ms} ms waiting for the result of job ${id} in queue ${queue}; ` +
    (hint || 'the job may still run')
  return new KafkaError('ERR_JOB_TIMEOUT', message)
}

export function jobGoneError(queue: string, id: string): KafkaError {
  const message =
    `job ${id} is not in queue ${queue} any more: it was removed, or has finished and left the ` +
    'history; raise the option history of the queue to keep results for longer'
  return new KafkaError('ERR_JOB_NOT_FOUND', message)
}

/** Why a finished job has no result; undefined if it has one. */
export function endError(
  job: string,
  state: string | null,
  error: string | undefined,
  cause?: unknown,
): KafkaError | undefined {
  if (state === 'cancelled') return new KafkaError('ERR_JOB_CANCELLED', `${job} was cancelled`)
  if (state === 'dead')
    return new KafkaError('ERR_JOB_FAILED', `${job} failed: ${error}`, { cause })
  if (error === undefined) return undefined
  return new KafkaError('ERR_SERIALIZATION', `${job} completed, but ${error}`)
}

export function closedError(queue: string): KafkaError {
  return new KafkaError('ERR_CLOSED', `queue ${queue} was closed`, { fatal: true })
}

export function hasCode(error: unknown, ...codes: KafkaError['code'][]): error is KafkaError {
  return KafkaError.is(error) && codes.includes(error.code)
}

export function isDenied(error: unknown): error is KafkaError {
  return KafkaError.is(error) && error.code.endsWith('_AUTHORIZATION_FAILED')
}
