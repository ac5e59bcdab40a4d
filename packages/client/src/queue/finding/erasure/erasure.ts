// The erasure in one queue: deletes the jobs, and then has every broker purge its logs and files.
// An erasure that has failed can simply be repeated.
// See docs/internals/design/job-store.md#erasure.

import type { Erased, PurgeRequest, QueueLinks } from '@klamm/protocol/job-erasure'
import { jobLimits } from '@klamm/protocol/jobs'
import { sourceTopicOf } from '@klamm/protocol/subscriptions'
import { listOffsets } from '../../../admin/topic-offsets.ts'
import { KafkaError } from '../../../errors.ts'
import { describeSchedule } from '../../cluster/schedule-topic.ts'
import { statesOf } from '../../cluster/stored-queue.ts'
import { hasCode, isDenied } from '../../errors/errors.ts'
import { randomId } from '../../payloads/records.ts'
import { findLinks, type Purge, purgeBrokers, recordPurge } from './broker-purges.ts'
import { downMs, type EraseCall, type ErasedStore } from './erase-call.ts'
import { followRelated } from './related-jobs.ts'

/** Each round deletes the jobs that were on their way during the one before. */
const maxRounds = 20
/** Well below the number of purges that a broker keeps. */
const concurrentPurges = 16

export class Erasure {
  readonly #call: EraseCall
  readonly #store: ErasedStore
  readonly #erased: Erased
  #jobs = 0
  /** The brokers to which the topics are assigned. */
  readonly #replicas = new Set<number>()

  constructor(call: EraseCall, store: ErasedStore, erased: Erased) {
    this.#call = call
    this.#store = store
    this.#erased = erased
  }

  /** Resolves with the ids of all brokers. */
  async run(): Promise<number[]> {
    await this.#deleteJobs()
    const children = await this.#deleteChildren()
    let brokers = await this.#purge()
    for (const [topic, ids] of children) {
      while (ids.length > 0)
        brokers = await this.#byId(topic, ids.splice(0, jobLimits.items)).#purge()
    }
    return brokers
  }

  /** Deletes all generations, so that they can share their purges. Resolves with ids by topic. */
  async #deleteChildren(): Promise<Map<string, string[]>> {
    const [found, deleted] = [new Map<string, string[]>(), new Map<string, string[]>()]
    const follow = (erasure: Erasure): Promise<void> =>
      followRelated(this.#call, erasure.#store, erasure.#erased, (topic, id) =>
        addTo(found, topic, id),
      )
    await follow(this)
    // The loop also visits the entries that are added meanwhile.
    for (const [topic, ids] of found) {
      while (ids.length > 0) {
        const values = ids.splice(0, jobLimits.items)
        const erasure = this.#byId(topic, values)
        try {
          await erasure.#deleteJobs()
        } catch (error) {
          if (!isDenied(error) && !hasCode(error, 'INVALID_REQUEST', 'ERR_INVALID_ARGUMENT'))
            throw error
          for (const id of values) this.#call.remaining.add('refused', topic, id)
          continue
        }
        for (const id of values) addTo(deleted, topic, id)
        await follow(erasure)
      }
      found.delete(topic)
    }
    return deleted
  }

  #byId(topic: string, values: readonly string[]): Erasure {
    return new Erasure(this.#call, this.#call.storeOf(topic), { by: 'id', values })
  }

  async #purge(): Promise<number[]> {
    const call = this.#call
    const { topic } = this.#store.leaders
    this.#replicas.clear()
    const left = [this.#purgeOf(topic, await this.#reclaim()), ...(await this.#reclaimLinked())]
    let brokers: number[] = []
    while (left.length > 0) {
      const purges = left.splice(0, concurrentPurges)
      brokers = await purgeBrokers(call, purges)
      await Promise.all(purges.map(each => recordPurge(call, each)))
    }
    call.remaining.dropLog(topic)
    if ([...this.#replicas].some(id => !brokers.includes(id)))
      call.remaining.add('removedBroker', topic)
    return brokers
  }

  #purgeOf(topic: string, ends: PurgeRequest['ends']): Purge {
    const token = randomId(this.#call.core.env.random, 20)
    return { topic, request: { ...this.#erased, token, ends } }
  }

  /** Waits for queues that do not answer, and names them if they stay silent. */
  async #links(): Promise<QueueLinks> {
    const call = this.#call
    for (const endMs = call.nowMs + Math.min(downMs, call.leftMs / 4); ;) {
      const links = await findLinks(call, this.#store.leaders.topic)
      const { silent } = links
      if (silent.length === 0 || call.hasAwaitedSilent || call.nowMs >= endMs) {
        call.hasAwaitedSilent ||= silent.length > 0
        for (const topic of silent) call.remaining.add('silent', topic)
        return links
      }
      await call.wait(silent.map(topic => `${topic} is unavailable, and may have copies`))
    }
  }

  /** Waits for the messages that other queues have for this one now. */
  async #awaitSenders(): Promise<void> {
    let awaited = (await this.#links()).pending
    while (awaited.length > 0) {
      await this.#call.wait(awaited.map(({ topic }) => `jobs are on their way from ${topic}`))
      const pending = (await this.#links()).pending
      awaited = awaited.filter(({ topic, partition, last }) =>
        pending.some(
          now => now.topic === topic && now.partition === partition && now.oldest <= last,
        ),
      )
    }
  }

  /** A message is a row of its sender, and so is in that queue's log. No job there changes. */
  async #reclaimLinked(): Promise<Purge[]> {
    const { remaining } = this.#call
    const links = await this.#links()
    if (links.isSubscription) remaining.add('topic', sourceTopicOf(this.#store.leaders.topic))
    const purges: Purge[] = []
    for (const { topic, hasRetention } of links.linked) {
      try {
        if (hasRetention) remaining.add('retention', topic)
        else if (!links.silent.includes(topic)) {
          const { operations } = this.#call.storeOf(topic)
          const offsets = await this.#offsets(topic)
          await Promise.all(
            offsets.map((offset, i) => operations.run(i, { op: 'reclaim', offset })),
          )
          if (offsets.length > 0) purges.push(this.#purgeOf(topic, [[topic, offsets]]))
        }
      } catch (error) {
        if (!isDenied(error)) throw error
        remaining.add('denied', topic)
      }
    }
    return purges
  }

  async #deleteJobs(): Promise<void> {
    // First, so that the jobs stop at once, and a refusal comes before any change.
    await this.#deleteStored([])
    await this.#awaitSenders()
    for (let round = 0; round < maxRounds; round++) {
      const before = this.#jobs
      await this.#deleteOldSchedulers()
      await this.#deleteStored(await this.#awaitArrivals())
      // Each round waits for one move of a job: to its partition, and through the check of its id.
      const moves = this.#store.leaders.count === 1 ? 1 : 2
      if (round >= moves && this.#jobs === before) return
    }
    throw this.#call.incomplete(['new jobs keep arriving; stop adding them'])
  }

  async #deleteStored(offsets: readonly number[]): Promise<void> {
    const { leaders, operations } = this.#store
    const ignoresRetention = this.#call.ignoresRetention(leaders.topic)
    await leaders.each(async partition => {
      const request = { ...this.#erased, offset: offsets[partition] ?? 0, ignoresRetention }
      let cursor: string | undefined
      do {
        const progress = await operations.run(partition, { op: 'erase', ...request, cursor })
        const { count, waitsFor } = progress
        this.#call.jobs += count
        this.#jobs += count
        cursor = progress.cursor
        if (waitsFor === undefined) this.#call.check(['the jobs are being deleted'])
        else await this.#call.wait([`${leaders.topic}-${partition} waits for ${waitsFor}`])
      } while (cursor !== undefined)
    })
  }

  async #deleteOldSchedulers(): Promise<void> {
    const { by, values } = this.#erased
    await this.#awaitTransactions(this.#store.context.topics.later)
    if (by !== 'id') await this.#call.cronRecords.removeWithKeys(values)
  }

  /** Follows the way of a produced job. Resolves with the offsets that the stores must reach. */
  async #awaitArrivals(): Promise<number[]> {
    const { context } = this.#store
    const { later, high, low, normal } = context.topics
    const [end = 0] = await this.#offsets(later)
    for (;;) {
      const { firstMoveOffset, count, cronCount } = await describeSchedule(context, 'waiting')
      if (count === cronCount && (firstMoveOffset < 0 || firstMoveOffset > end)) break
      await this.#call.wait([`due jobs are on their way from ${later}`])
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
      await this.#call.wait([reason])
    }
  }

  /** One for each partition, and none if the topic does not exist. */
  async #offsets(topic: string, kind: 'start' | 'stable' | 'end' = 'end'): Promise<number[]> {
    const { core, name } = this.#store.context
    const { signal } = this.#call.options
    const { state } = await statesOf(core, name, { state: topic }, { signal })
    if (state === 'missing') return []
    if (state === 'denied') {
      const message = `queue ${name}: erase needs the ACL Describe on the topic ${topic}`
      throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message, { topic })
    }
    for (const id of state.flat()) this.#replicas.add(id)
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
}

function addTo(lists: Map<string, string[]>, topic: string, id: string): void {
  const ids = lists.get(topic) ?? []
  ids.push(id)
  lists.set(topic, ids)
}
