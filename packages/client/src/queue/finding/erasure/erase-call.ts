// What the erasures of one `Queue.erase` share: its options, its time limit and its result.

import type { Erased } from '@klamm/protocol/job-erasure'
import { jobLimits } from '@klamm/protocol/jobs'
import type { ClientCore } from '../../../core.ts'
import { invalid, KafkaError } from '../../../errors.ts'
import { pause } from '../../../network/retry.ts'
import { checkOneOf, formatValue, mustBe, positiveMs } from '../../../option-checks.ts'
import type { CronRecords } from '../../cluster/schedule-topic.ts'
import type { QueueContext } from '../../cluster/stored-queue.ts'
import { queueNameOf, topicsOf } from '../../common/topics.ts'
import { hasCode } from '../../errors/errors.ts'
import { checkCall, checkJobId, checkLabel } from '../../options/options.ts'
import { Leaders } from '../../store/leaders.ts'
import { Operations } from '../../store/operations.ts'
import type { Store } from '../../store/store.ts'
import type { EraseOptions, EraseResult, EraseTarget } from '../../types/lookup-types.ts'
import { RemainingCopies } from './remaining-copies.ts'

export type ErasedStore = Pick<Store, 'context' | 'leaders' | 'operations'>

const defaultTimeoutMs = 3_600_000
const pollMs = 250
/** How long the call waits for brokers and queues that are down, once all others are done. */
export const downMs = 30_000

export class EraseCall implements Disposable {
  readonly core: ClientCore
  readonly options: EraseOptions
  readonly erased: Erased
  /** Of the queue on which it was called. In other queues it erases only by id. */
  readonly cronRecords: CronRecords
  readonly remaining = new RemainingCopies()
  /** The topic and id of each child that it has begun to erase. Reused ids can form a cycle. */
  readonly children = new Set<string>()
  jobs = 0
  /** The call waits only once for queues that are unavailable. */
  hasAwaitedSilent = false
  readonly #store: Store
  readonly #others = new Map<string, ErasedStore>()
  #endMs: number
  /** The steps that brokers have reported. A new one is progress. */
  readonly #steps = new Set<string>()
  #reported = ''

  constructor(store: Store, target: EraseTarget, options: EraseOptions) {
    checkCall('erase', options)
    const { timeoutMs, ignoreRetention, onProgress, children } = options
    checkOneOf('ignoreRetention', ignoreRetention, [true, false])
    checkOneOf('children', children, [true, false])
    if (onProgress !== undefined && typeof onProgress !== 'function') {
      throw mustBe('onProgress', 'a function', onProgress)
    }
    this.#store = store
    this.core = store.context.core
    this.cronRecords = store.cronRecords
    this.erased = erasedOf(target)
    this.options = options
    this.#endMs = this.nowMs + positiveMs('timeoutMs', timeoutMs, defaultTimeoutMs)
  }

  /** `erase` resolves with the ids of the brokers. */
  async run(erase: () => Promise<number[]>): Promise<EraseResult> {
    this.options.signal?.throwIfAborted()
    try {
      const brokers = await erase()
      const remaining = this.remaining.list()
      return { jobs: this.jobs, brokers, ...(remaining.length > 0 && { remaining }) }
    } catch (error) {
      const isTimeout = hasCode(error, 'ERR_REQUEST_TIMEOUT', 'ERR_DELIVERY_TIMEOUT')
      if (!KafkaError.is(error) || !(error.retriable || isTimeout)) throw error
      throw this.incomplete([error.message], error)
    }
  }

  get nowMs(): number {
    return this.core.env.clock.monotonicMs()
  }

  /** The option applies only to the queue that the user has named. */
  ignoresRetention(topic: string): boolean | undefined {
    return topic === this.#store.leaders.topic ? this.options.ignoreRetention : undefined
  }

  get leftMs(): number {
    return Math.max(0, Math.ceil(this.#endMs - this.nowMs))
  }

  storeOf(topic: string): ErasedStore {
    const own = this.#store
    const known = topic === own.leaders.topic ? own : this.#others.get(topic)
    if (known !== undefined) return known
    const context: QueueContext = {
      ...own.context,
      name: queueNameOf(topic),
      topics: topicsOf(topic),
    }
    const leaders = new Leaders(context, own.leaders.polls)
    const store = { context, leaders, operations: new Operations(leaders) }
    this.#others.set(topic, store)
    return store
  }

  [Symbol.dispose](): void {
    for (const { leaders } of this.#others.values()) leaders[Symbol.dispose]()
  }

  noteStep(text: string): void {
    if (this.#steps.has(text) || this.options.timeoutMs !== undefined) return
    this.#steps.add(text)
    this.#endMs = this.nowMs + defaultTimeoutMs
  }

  async wait(pending: readonly string[]): Promise<void> {
    const { env, scope } = this.core
    this.check(pending)
    await pause(env.clock, pollMs, { signal: this.options.signal, closed: scope.signal })
  }

  /** Reports the progress, and throws if the call must end. */
  check(pending: readonly string[]): void {
    const { signal, onProgress } = this.options
    signal?.throwIfAborted()
    if (this.nowMs >= this.#endMs)
      throw this.incomplete([...pending, 'the time limit (timeoutMs, --wait) has passed'])
    if (pending.join() !== this.#reported) onProgress?.(pending)
    this.#reported = pending.join()
  }

  incomplete(pending: readonly string[], cause?: unknown): KafkaError {
    const problem = `queue ${this.#store.context.name}: the erasure is not complete`
    const advice = `Jobs deleted so far: ${this.jobs}. Repeat the erasure to complete it`
    const message = `${problem}: ${pending.join('; ')}. ${advice}`
    return new KafkaError('ERR_ERASURE_INCOMPLETE', message, { cause })
  }
}

function erasedOf(target: EraseTarget): Erased {
  const entries = typeof target === 'object' ? Object.entries(target ?? {}) : []
  const [[by, given] = [], other] = entries.filter(([, value]) => value !== undefined)
  if (other !== undefined || (by !== 'group' && by !== 'key' && by !== 'id')) {
    const rule = 'an object with exactly one of group, key and id'
    throw invalid(`the target of erase must be ${rule}, got ${formatValue(target)}`)
  }
  const values: string[] = Array.isArray(given) ? [...given] : [given]
  if (values.length === 0 || values.length > jobLimits.items) {
    throw invalid(`${by} must have 1 to ${jobLimits.items} items, got ${values.length}`)
  }
  for (const value of values) {
    if (by === 'id') checkJobId(value)
    else checkLabel(by, value)
  }
  return { by, values }
}
