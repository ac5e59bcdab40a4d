// The retry loop of the admin client's methods. If a method operates on several items, such as
// topics, only the items that failed with a retriable error are retried, until the timeout. The
// remaining failures are then thrown as one error or returned per item.

import { Backoff } from '@klamm/base'
import type { ApiSchema, ResponseOf } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { abortedError, isHandedOver, KafkaError } from '../errors.ts'
import { unknownTopicMs } from '../limits.ts'
import type { RequestBody, Target } from '../network/brokers.ts'
import { pause } from '../network/retry.ts'
import { maxRequestTimeoutMs } from '../options.ts'
import { isItemError } from './results.ts'

/** The abort signal and the timeout of an admin call. */
export interface AdminCallOptions {
  readonly signal?: AbortSignal | undefined
  /**
   * Timeout of the whole call, retries included, in ms. Default: the client's `requestTimeoutMs`.
   */
  readonly timeoutMs?: number | undefined
}

/** Options of calls that operate on several items. */
export interface ManyOptions extends AdminCallOptions {
  /**
   * `throw` (default): if any item fails, the method rejects after all items have finished, and
   * `error.errors` lists the failures. `return`: the method resolves with one `Outcome` per item,
   * which holds that item's value or error.
   */
  readonly failures?: 'throw' | 'return' | undefined
}

/** The result of one item: a value or an error. */
export type Outcome<K, T> =
  | { readonly key: K; readonly value: T; readonly error?: undefined }
  | { readonly key: K; readonly value?: undefined; readonly error: KafkaError }

/**
 * The result of a call on several items: their values, or one `Outcome` per item if `failures` is
 * `return`.
 */
export type Results<O, K, T> = O extends { readonly failures: 'return' }
  ? readonly Outcome<K, T>[]
  : readonly T[]

/** The abort signal and remaining time of a call. */
export interface Deadline {
  readonly signal: AbortSignal | undefined
  /** Returns the time left until the call times out, but at least 1 ms. */
  remainingMs(): number
  /** The signal and the remaining time, as the options of one step of the call. */
  limits(): AdminCallOptions
  /** Sends one request within these limits. */
  send<S extends ApiSchema>(to: Target, schema: S, body: RequestBody<S>): Promise<ResponseOf<S>>
}

export interface ManySettings<K> {
  /** Describes an item in error messages. */
  readonly name: (key: K) => string
  /** Whether a failure that lasts is left to the caller, and not logged. */
  readonly isQuiet?: boolean
  /**
   * Whether to retry after this error. Defaults to `error.retriable`, except that an unknown topic
   * is retried only briefly, long enough for a new topic to propagate to all brokers.
   */
  readonly isRetriable?: (error: KafkaError, elapsedMs: number) => boolean
}

/**
 * Makes one attempt for the items (`keys`) that are still pending, and resolves with a value or an
 * error for each. If the promise rejects, the attempt has failed for all of them.
 */
export type Attempt<K, T> = (
  keys: readonly K[],
  deadline: Deadline,
) => Promise<ReadonlyMap<K, T | KafkaError>>

/**
 * Calls `attempt` until every key has succeeded or failed permanently, or until the timeout, and
 * returns the results in the order of `keys`. Keys are compared by identity; the caller must
 * deduplicate them.
 */
export async function settleMany<K, T, O extends ManyOptions>(
  core: ClientCore,
  keys: readonly K[],
  options: O | undefined,
  settings: ManySettings<K>,
  attempt: Attempt<K, T>,
): Promise<Results<O, K, T>> {
  const done = new Map<K, T | KafkaError>()
  await run(core, keys, options ?? {}, settings, attempt, done)
  const outcomes: Outcome<K, T>[] = keys.map(key => {
    const value = done.get(key) ?? missingResultError(settings.name(key))
    return KafkaError.is(value)
      ? { key, error: core.problem.explain(value) }
      : { key, value: value as T }
  })
  // The result type depends on `failures`.
  if (options?.failures === 'return') return asResults(outcomes)
  const errors = outcomes.flatMap(({ error }) => (error === undefined ? [] : [error]))
  if (errors.length > 0) throw combineErrors(errors, keys.length)
  return asResults(outcomes.map(({ value }) => value))
}

function asResults<R>(results: unknown): R {
  return results as R
}

/** Retries a single operation until it succeeds, fails permanently or times out. */
export async function settleOne<T>(
  core: ClientCore,
  name: string,
  options: AdminCallOptions | undefined,
  attempt: (deadline: Deadline) => Promise<T>,
): Promise<T> {
  const { signal, timeoutMs } = options ?? {}
  const [value] = await settleMany(
    core,
    [name],
    { signal, timeoutMs },
    { name: key => key },
    async (_keys, deadline) => new Map([[name, { value: await attempt(deadline) }]]),
  )
  return (value as { readonly value: T }).value
}

async function run<K, T>(
  core: ClientCore,
  keys: readonly K[],
  { signal, timeoutMs = core.options.requestTimeoutMs }: ManyOptions,
  { isRetriable = shouldRetry, isQuiet }: ManySettings<K>,
  attempt: Attempt<K, T>,
  done: Map<K, T | KafkaError>,
): Promise<void> {
  const { clock, random } = core.env
  const startMs = clock.monotonicMs()
  const endMs = startMs + Math.min(timeoutMs, maxRequestTimeoutMs)
  const backoff = new Backoff(core.options.retry, random)
  const deadline: Deadline = {
    signal,
    remainingMs: () => Math.max(1, endMs - clock.monotonicMs()),
    limits: () => ({ signal, timeoutMs: deadline.remainingMs() }),
    send: (to, schema, body) => core.brokers.request(to, schema, body, deadline.limits()),
  }
  let pending = keys
  const problem = core.problem.of('a request')
  let last: KafkaError | undefined
  while (pending.length > 0) {
    if (signal?.aborted === true) throw abortedError(signal)
    const results = await attemptAll(pending, deadline, attempt)
    for (const [key, value] of results) done.set(key, value)
    const elapsedMs = clock.monotonicMs() - startMs
    const again = (value: T | KafkaError | undefined): boolean =>
      KafkaError.is(value) && isRetriable(value, elapsedMs) && !isHandedOver(value)
    pending = pending.filter(key => again(results.get(key)))
    const waitMs = backoff.failed()
    if (pending.length === 0 && last !== undefined) problem.succeeded(last.code)
    if (pending.length === 0 || elapsedMs + waitMs > timeoutMs) return
    core.problem.suspect()
    last = results.get(pending[0] as K) as KafkaError
    // Once a broker is known, the time may have gone into a long poll.
    if (!isQuiet) problem.failed(last, last.code, core.brokers.known.size === 0 ? elapsedMs : 0)
    await pause(clock, waitMs, { signal, closed: core.scope.signal })
  }
}

export function shouldRetry({ code, retriable }: KafkaError, elapsedMs: number): boolean {
  return retriable && (code !== 'UNKNOWN_TOPIC_OR_PARTITION' || elapsedMs < unknownTopicMs)
}

async function attemptAll<K, T>(
  keys: readonly K[],
  deadline: Deadline,
  attempt: Attempt<K, T>,
): Promise<ReadonlyMap<K, T | KafkaError>> {
  try {
    return await attempt(keys, deadline)
  } catch (error) {
    if (!isItemError(error)) throw error
    return new Map(keys.map(key => [key, error]))
  }
}

function missingResultError(name: string): KafkaError {
  return new KafkaError('ERR_PROTOCOL', `${name}: missing from the broker's response`)
}

/** Combines the failures into one error. */
function combineErrors(errors: readonly KafkaError[], count: number): KafkaError {
  const [first] = errors
  if (first === undefined || count === 1) return first ?? missingResultError('nothing')
  const shown = errors.slice(0, 5).map(({ message }) => message)
  if (errors.length > shown.length) shown.push(`and ${errors.length - shown.length} more`)
  const message = `${errors.length} of ${count} failed: ${shown.join('; ')}`
  return new KafkaError(first.code, message, {
    errors,
    retriable: errors.every(({ retriable }) => retriable),
    cause: new AggregateError(errors, message),
  })
}
