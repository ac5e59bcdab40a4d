// The waits of a queue whose serdes have an asynchronous step.

import { Deadline } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import type { KafkaError } from '../../errors.ts'
import { allPrepared, isOutage, type Preparing, untilPrepared } from '../../serde/prepare.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { maxTimerMs } from '../common/limits.ts'
import { closedError } from '../errors/errors.ts'
import type { Payloads } from '../payloads/records.ts'

export interface JobPayloads {
  readonly data: Payloads<unknown>
  readonly results: Payloads<unknown>
  readonly output: Payloads<unknown>
  readonly state?: Payloads<unknown> | undefined
}

export function preparesJobs({ data, results, output, state }: JobPayloads): boolean {
  if (state?.preparesDecoding || state?.preparesEncoding) return true
  return data.preparesDecoding || results.preparesEncoding || output.preparesEncoding
}

/**
 * What a worker waits for before it starts a job. That includes the serializer of results, so that
 * an outage cannot lose the result of work that is done. If that serializer fails permanently, the
 * job runs, and its result is reported as missing.
 */
export function prepareJob(
  { data, results, output, state }: JobPayloads,
  bytes: Uint8Array | null,
  stateBytes: Uint8Array | null = null,
): Preparing {
  // The handler gets the permanent failures of the state's serde when it uses the state.
  const others = [
    results.prepareEncoding(),
    output.prepareEncoding(),
    state?.prepareEncoding(),
    stateBytes === null ? undefined : state?.prepareDecoding(stateBytes),
  ]
  return allPrepared([data.prepareDecoding(bytes), ...others.map(each => each?.catch(ifOutage))])
}

export function ifOutage(error: unknown): void {
  if (isOutage(error)) throw error
}

export interface Limit {
  /** Default: no limit but the closing of the queue. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal | undefined
}

/** Retries the step. At the timeout, rejects with its last failure, or else with ERR_ABORTED. */
export function whenPrepared(
  context: QueueContext,
  prepare: () => Preparing,
  limit: Limit,
): Preparing {
  const first = prepare()
  return first && retried(context.core, context.name, first, prepare, limit)
}

async function retried(
  core: ClientCore,
  name: string,
  first: Promise<unknown>,
  again: () => Preparing,
  { timeoutMs = maxTimerMs, signal }: Limit,
): Promise<void> {
  const closed = core.scope.signal
  const parent = signal === undefined ? closed : AbortSignal.any([closed, signal])
  using deadline = new Deadline(core.env.clock, timeoutMs, 'preparing a serde', parent)
  let last: KafkaError | undefined
  const onRetry = (error: KafkaError): void => {
    last = error
  }
  try {
    await untilPrepared(core, first, again, { signal: deadline.signal, onRetry })
  } catch (error) {
    if (closed.aborted) throw closedError(name)
    throw deadline.signal.aborted && !parent.aborted ? (last ?? error) : error
  }
}
