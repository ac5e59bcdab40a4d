// The options for handlers that throw or hang, which consumers and share consumers have in common.

import { computedDurationMs } from '@klamm/base/duration'
import { invalid } from '../errors.ts'
import { checkInteger, checkNumber, checkOneOf, mustBe, positiveInt32 } from '../option-checks.ts'
import { maxTimerMs, type RetryPolicy } from './delivery/retry-policy.ts'

/** What a consumer or a share consumer does about a handler that throws or hangs. */
export interface ConsumerHandlerOptions {
  /**
   * How often `run` tries each message, from 1 to Infinity. After the last attempt, or an
   * `UnrecoverableError`, a consumer writes the message to `deadLetterTopic`, and fails if it has
   * none. A share consumer's message goes to the group's dead letter topic, or else is delivered
   * again. Default: none, so `retryFor` or the share group's back-off applies.
   */
  readonly attempts?: number | undefined
  /**
   * The wait between `attempts`. Delays are ms, or texts such as `'5s'`. Default: exponential from
   * 1 s, with a `maxDelay` of 1 minute and a `jitter` of 0.2.
   */
  readonly backoff?:
    | {
        readonly type: 'fixed' | 'exponential'
        readonly delay: number | string
        readonly maxDelay?: number | string | undefined
        readonly jitter?: number | undefined
      }
    | false
    | undefined
  /**
   * After this long, a handler of `run` counts as having thrown ERR_HANDLER, and its signal aborts.
   * The consumer does not wait for it to return. Default: none.
   */
  readonly handlerTimeoutMs?: number | undefined
  /** Logs a warning if a message takes longer than this; Infinity for none. Default: 30 s. */
  readonly slowHandlerMs?: number | undefined
}

export interface Handling {
  /** Undefined without the option `attempts`. */
  readonly retry: RetryPolicy | undefined
  readonly timeoutMs: number | undefined
  readonly slowMs: number
}

/** Throws ERR_INVALID_ARGUMENT. */
export function resolveHandling(options: ConsumerHandlerOptions): Handling {
  const { attempts, backoff, handlerTimeoutMs: timeoutMs, slowHandlerMs: slowMs = 30_000 } = options
  if (timeoutMs !== undefined) positiveInt32('handlerTimeoutMs', timeoutMs)
  if (slowMs !== Infinity) positiveInt32('slowHandlerMs', slowMs)
  if (attempts === undefined) {
    if (backoff !== undefined) throw invalid('attempts must be set together with backoff')
    return { retry: undefined, timeoutMs, slowMs }
  }
  if (attempts !== Infinity && !(Number.isInteger(attempts) && attempts >= 1)) {
    throw mustBe('attempts', 'a positive integer or Infinity', attempts)
  }
  return { retry: { attempts, ...delaysOf(backoff) }, timeoutMs, slowMs }
}

/** A consumer cannot catch the error of a loop's body, nor continue the loop without it. */
export function checkIterable({ retry, timeoutMs }: Handling): void {
  if (retry === undefined && timeoutMs === undefined) return
  const name = retry === undefined ? 'handlerTimeoutMs' : 'attempts'
  throw invalid(`${name} does not apply to the body of a loop: use run(), or remove the option`)
}

/**
 * Makes `pipeline` of node:stream throw for an iterator whose items are finished when the next is
 * requested. It takes an object with `pipe` and `on` for a stream, and calls `on` before it reads.
 */
export function refusePipeline<T extends object>(iterator: T): T {
  const refuse = (): never => {
    throw invalid(
      'a consumer cannot feed a Node.js stream, which would buffer messages that count as ' +
        'processed: await each write in a for await loop, or in the handler of run()',
    )
  }
  return Object.defineProperties(iterator, { pipe: { value: refuse }, on: { value: refuse } })
}

function delaysOf(
  backoff: ConsumerHandlerOptions['backoff'] = { type: 'exponential', delay: 1_000 },
): Omit<RetryPolicy, 'attempts'> {
  if (backoff === false) return { delayMs: 0, maxDelayMs: 0, jitter: 0 }
  const form = "{ type: 'fixed' | 'exponential', delay, maxDelay?, jitter? } or false"
  if (typeof backoff !== 'object' || backoff === null) throw mustBe('backoff', form, backoff)
  const { type, delay, maxDelay, jitter = 0.2, ...others } = backoff
  if (Object.keys(others).length > 0) throw mustBe('backoff', form, backoff)
  checkOneOf('backoff.type', type ?? null, ['fixed', 'exponential'])
  checkNumber('backoff.jitter', jitter, 1)
  const delayMs = msOf('backoff.delay', delay, 0)
  const maxDelayMs = msOf('backoff.maxDelay', maxDelay ?? Math.max(delayMs, 60_000), delayMs)
  return { delayMs, maxDelayMs: type === 'fixed' ? delayMs : maxDelayMs, jitter }
}

export function msOf(name: string, value: number | string, minMs: number): number {
  const ms = typeof value === 'string' ? computedDurationMs(value) : value
  if (ms === undefined) throw mustBe(name, "a number of ms, or a duration such as '30s'", value)
  checkInteger(name, ms, minMs, maxTimerMs)
  return ms
}
