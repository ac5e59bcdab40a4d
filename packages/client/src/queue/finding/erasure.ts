// One call of `Queue.erase`: deletes the jobs, and then has every broker purge its logs and files.
// No step depends on an earlier call, so an erasure that has failed can simply be repeated.
// See docs/internals/design/job-store.md#erasure.

import { Buffer } from 'node:buffer'
import { DescribeJobs } from '@klamm/protocol'
import type { Erased, PurgeProgress, PurgeRequest } from '@klamm/protocol/job-erasure'
import { jobLimits } from '@klamm/protocol/jobs'
import { type BrokerDescription, describeCluster } from '../../admin/cluster.ts'
import { errorOf } from '../../admin/results.ts'
import { listOffsets } from '../../admin/topic-offsets.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { pause } from '../../network/retry.ts'
import { checkOneOf, formatValue, mustBe, positiveMs } from '../../option-checks.ts'
import { levels } from '../common/cluster-level.ts'
import { describeSchedule } from '../common/describe-schedule.ts'
import { hasCode, isDenied } from '../common/errors.ts'
import { checkJobId, checkLabel, checkNames } from '../common/options.ts'
import { randomId, textOf } from '../common/records.ts'
import { statesOf } from '../common/stored-queue.ts'
import type { Store } from '../store/store.ts'
import type { EraseOptions, EraseResult, EraseTarget } from '../types/lookup-types.ts'

const defaultTimeoutMs = 3_600_000
const pollMs = 250
/** How long the call waits for brokers that are down, once all others are done. */
const downMs = 30_000
/** A poll is answered at once, so a broker that takes this long counts as down. */
const responseTimeoutMs = 5_000
/** Each round deletes the jobs that were on their way during the one before. */
const maxRounds = 20

interface Pending {
  readonly text: string
  readonly isDown: boolean
}

export class Erasure {
  readonly #store: Store
  readonly #erased: Erased
  readonly #options: EraseOptions
  #endMs: number
  /** The steps that brokers have reported. A new one is progress. */
  readonly #steps = new Set<string>()
  #jobs = 0
  #reported = ''

  constructor(store: Store, target: EraseTarget, options: EraseOptions) {
    checkNames('erase', options, ['timeoutMs', 'signal', 'ignoreRetention', 'onProgress'])
    const { timeoutMs, ignoreRetention, onProgress } = options
    checkOneOf('ignoreRetention', ignoreRetention, [true, false])
    if (onProgress !== undefined && typeof onProgress !== 'function') {
      throw mustBe('onProgress', 'a function', onProgress)
    }
    this.#store = store
    this.#erased = erasedOf(target)
    this.#options = options
    this.#endMs = this.#nowMs + positiveMs('timeoutMs', timeoutMs, defaultTimeoutMs)
  }

  async run(): Promise<EraseResult> {
    const { context } = this.#store
    this.#options.signal?.throwIfAborted()
    if (!(await context.level.reaches(levels.erasure))) {
      const advice = 'update all brokers, and run klamm cluster upgrade'
      throw new KafkaError('ERR_UNSUPPORTED_VERSION', `erase needs klamm.version 6; ${advice}`)
    }
    try {
      await this.#deleteJobs()
      const brokers = await this.#purge(await this.#reclaim())
      return { jobs: this.#jobs, brokers }
    } catch (error) {
      const isTimeout = hasCode(error, 'ERR_REQUEST_TIMEOUT', 'ERR_DELIVERY_TIMEOUT')
      if (!KafkaError.is(error) || !(error.retriable || isTimeout)) throw error
      throw this.#incomplete([error.message], error)
    }
  }

  get #nowMs(): number {
    return this.#store.context.core.env.clock.monotonicMs()
  }

  async #deleteJobs(): Promise<void> {
    // First, so that the jobs stop at once, and a refusal comes before any change.
    await this.#deleteStored([])
    for (let round = 0; round < maxRounds; round++) {
      const before = this.#jobs
      await this.#deleteOldSchedulers()
      await this.#deleteStored(await this.#awaitArrivals())
      // Each round waits for one move of a job: to its partition, and through the check of its id.
      const moves = this.#store.leaders.count === 1 ? 1 : 2
      if (round >= moves && this.#jobs === before) return
    }
    throw this.#incomplete(['new jobs keep arriving; stop adding them'])
  }

  async #deleteStored(offsets: readonly number[]): Promise<void> {
    const { leaders, operations } = this.#store
    const { ignoreRetention: ignoresRetention } = this.#options
    await leaders.each(async partition => {
      const request = { ...this.#erased, offset: offsets[partition] ?? 0, ignoresRetention }
      let cursor: string | undefined
      do {
        const progress = await operations.run(partition, { op: 'erase', ...request, cursor })
        const { count, waitsFor } = progress
        this.#jobs += count
        cursor = progress.cursor
        if (waitsFor === undefined) this.#check(['the jobs are being deleted'])
        else await this.#wait([`${leaders.topic}-${partition} waits for ${waitsFor}`])
      } while (cursor !== undefined)
    })
  }

  async #deleteOldSchedulers(): Promise<void> {
    const { by, values } = this.#erased
    await this.#awaitTransactions(this.#store.context.topics.later)
    if (by !== 'id') await this.#store.oldSchedulers.removeWithKeys(values)
  }

  /** Follows the way of a produced job. Resolves with the offsets that the stores must reach. */
  async #awaitArrivals(): Promise<number[]> {
    const { context } = this.#store
    const { later, high, low, normal } = context.topics
    const [end = 0] = await this.#offsets(later)
    for (;;) {
      const { firstMoveOffset, count, cronCount } = await describeSchedule(context, 'waiting', {})
      if (count === cronCount && (firstMoveOffset < 0 || firstMoveOffset > end)) break
      await this.#wait([`due jobs are on their way from ${later}`])
    }
    for (const topic of [high, low]) {
      await this.#awaitOffsets(topic, 'start', `jobs are on their way from ${topic}`)
    }
    await this.#awaitTransactions(normal)
    return await this.#offsets(normal)
  }

  #awaitTransactions(topic: string): Promise<void> {
    return this.#awaitOffsets(topic, 'stable', `a transaction is open in ${topic}`)
  }

  /** Waits until this kind of offset has reached the present end in each partition. */
  async #awaitOffsets(topic: string, kind: 'start' | 'stable', reason: string): Promise<void> {
    const ends = await this.#offsets(topic)
    if (ends.every(end => end === 0)) return
    while ((await this.#offsets(topic, kind)).some((offset, i) => offset < (ends[i] ?? 0))) {
      await this.#wait([reason])
    }
  }

  /** One for each partition, and none if the topic does not exist. */
  async #offsets(topic: string, kind: 'start' | 'stable' | 'end' = 'end'): Promise<number[]> {
    const { core, name } = this.#store.context
    const { signal } = this.#options
    const { state } = await statesOf(core, name, { state: topic }, { signal })
    if (state === 'missing') return []
    if (state === 'denied') {
      const message = `queue ${name}: erase needs the ACL Describe on the topic ${topic}`
      throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message, { topic })
    }
    const at = kind === 'start' ? 'earliest' : 'latest'
    const isolationLevel = kind === 'stable' ? 'read_committed' : 'read_uncommitted'
    const queries = state.map((_, partition) => ({ topic, partition, at }) as const)
    return (await listOffsets(core, queries, { isolationLevel, signal })).map(each => each.offset)
  }

  /** Has the stores delete their logs so far. Resolves with the ends of all topics. */
  async #reclaim(): Promise<PurgeRequest['ends']> {
    const { context, operations } = this.#store
    const { normal, ...others } = context.topics
    const offsets = await this.#offsets(normal)
    const [first] = await Promise.all(
      offsets.map((offset, partition) => operations.run(partition, { op: 'reclaim', offset })),
    )
    const topics = new Set([...Object.values(others), first?.deadLetterTopic ?? others.dead])
    const ends = [...topics].map(async topic => [topic, await this.#offsets(topic)] as const)
    return [...(await Promise.all(ends)), [normal, offsets]]
  }

  /** Resolves with the ids of all brokers. */
  async #purge(ends: PurgeRequest['ends']): Promise<number[]> {
    const { core } = this.#store.context
    const { signal } = this.#options
    const query = { op: 'purge', ...this.#erased, token: randomId(core.env.random, 20), ends }
    const body = Buffer.from(JSON.stringify(query))
    let workedMs = this.#nowMs
    // A broker that is done may copy a replica from one that is not. The next round shows that.
    for (let wasDone = false; ; ) {
      const { brokers } = await describeCluster(core, { includeFenced: true, signal })
      const polled = await Promise.all(brokers.map(broker => this.#poll(broker, body)))
      const pending = polled.filter(each => each !== undefined)
      if (pending.length === 0 && wasDone) return brokers.map(({ brokerId }) => brokerId)
      for (const { text, isDown } of pending) if (!isDown) this.#noteStep(text)
      wasDone = pending.length === 0
      const texts = pending.map(({ text }) => text)
      if (wasDone || pending.some(({ isDown }) => !isDown)) workedMs = this.#nowMs
      if (this.#nowMs - workedMs >= downMs) throw this.#incomplete(texts)
      if (!wasDone) await this.#wait(texts)
    }
  }

  #noteStep(text: string): void {
    if (this.#steps.has(text) || this.#options.timeoutMs !== undefined) return
    this.#steps.add(text)
    this.#endMs = this.#nowMs + defaultTimeoutMs
  }

  async #poll(broker: BrokerDescription, body: Uint8Array): Promise<Pending | undefined> {
    const { core, name, topics } = this.#store.context
    const { brokerId, host, port, isFenced } = broker
    const who = `broker ${brokerId} (${host}:${port})`
    if (isFenced) return { text: `${who} is down, and its disk may have the data`, isDown: true }
    try {
      const request = { topic: topics.normal, partitionIndex: 0, body, data: [] }
      const options = { timeoutMs: responseTimeoutMs, signal: this.#options.signal }
      const response = await core.brokers.request(brokerId, DescribeJobs, request, options)
      const error = errorOf(response.errorCode, response.errorMessage, `queue ${name}`)
      if (error !== undefined) throw error
      const { waitsFor } = JSON.parse(textOf(response.body)) as PurgeProgress
      return waitsFor === undefined
        ? undefined
        : { text: `${who} waits for ${waitsFor}`, isDown: false }
    } catch (error) {
      if (isDenied(error) || !KafkaError.is(error)) throw error
      // The client may not know the address of a broker that has just joined or returned.
      core.metadata.invalidate(topics.normal)
      return { text: `${who} has not confirmed it: ${error.message}`, isDown: true }
    }
  }

  async #wait(pending: readonly string[]): Promise<void> {
    const { env, scope } = this.#store.context.core
    this.#check(pending)
    await pause(env.clock, pollMs, { signal: this.#options.signal, closed: scope.signal })
  }

  /** Reports the progress, and throws if the call must end. */
  #check(pending: readonly string[]): void {
    const { signal, onProgress } = this.#options
    signal?.throwIfAborted()
    if (this.#nowMs >= this.#endMs)
      throw this.#incomplete([...pending, 'the time limit (timeoutMs, --wait) has passed'])
    if (pending.join() !== this.#reported) onProgress?.(pending)
    this.#reported = pending.join()
  }

  #incomplete(pending: readonly string[], cause?: unknown): KafkaError {
    const problem = `queue ${this.#store.context.name}: the erasure is not complete`
    const advice = `Jobs deleted so far: ${this.#jobs}. Repeat the erasure to complete it`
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
