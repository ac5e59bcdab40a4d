// The requests that a share consumer plans, and what becomes of its locks.

import { present, seededRandom } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import { expect, test } from 'vitest'
import type { Acknowledgement, Acquisition } from './acquisition.ts'
import { ShareFetcher } from './share-fetcher.ts'
import type { SharePlan } from './share-session.ts'

const lockMs = 3_000

/** Partition `n` of one topic is led by broker `n`. */
class Member {
  nowMs = 0
  readonly fetcher: ShareFetcher<never>
  readonly #plans = new Map<string, SharePlan<never>>()
  readonly #locks = new Map<number, Acquisition<never>>()

  constructor(partitions: readonly number[], endsWaitOnRequest = true) {
    const retry = { initialMs: 100, maxMs: 100, jitter: 0 }
    this.fetcher = new ShareFetcher({
      retry,
      random: seededRandom(1),
      maxWaitMs: 500,
      endsWaitOnRequest,
    })
    this.fetcher.assign(partitions.map(idOf), ({ partition }) => partition)
  }

  requests(freeSlots: number): string[] {
    return this.fetcher.takeRequests(freeSlots, this.nowMs).map(plan => {
      const { brokerId } = plan.session
      this.#plans.set(`${plan.kind} ${brokerId}`, plan)
      const start = `${brokerId}@${plan.epoch}`
      if (plan.kind === 'fetch')
        return `${start} ${plan.maxWaitMs > 0 ? 'wait' : 'take'} ${plan.maxRecords}`
      const ranges = plan.partitions
        .flatMap(each => each.ranges)
        .map(range => {
          return `${range.acknowledgement.type} ${range.firstOffset}-${range.lastOffset}`
        })
      return [start, ...ranges].join(' ')
    })
  }

  fetched(brokerId: number, offsets: readonly number[]): void {
    const { session } = this.#plan('fetch', brokerId)
    const locks = present(session.locksOf('id', brokerId), 'the partition is in the session')
    for (const offset of offsets)
      this.#locks.set(offset, locks.acquire(offset, offset, this.#terms))
    session.onFetched(offsets.length)
  }

  acknowledge(type: Acknowledgement['type'], ...offsets: number[]): void {
    for (const offset of offsets) {
      const lock = present(this.#locks.get(offset), 'the offset was fetched')
      lock.owner.acknowledge(lock, { type })
    }
  }

  acknowledged(brokerId: number, error: ErrorName = 'NONE'): void {
    this.#plan('acknowledge', brokerId).session.onAcknowledged(() => error, this.#terms)
  }

  disconnected(brokerId: number): void {
    this.#plan('fetch', brokerId).session.onFailed('DISCONNECTED', this.nowMs)
  }

  finished(): string[] {
    return this.fetcher.takeFinished().map(({ offset, loss = 'confirmed', mayBeStored }) => {
      return `${offset} ${loss}${mayBeStored ? ', may be stored' : ''}`
    })
  }

  get #terms() {
    return { nowMs: this.nowMs, durationMs: lockMs, canRenew: true }
  }

  #plan(kind: string, brokerId: number): SharePlan<never> {
    return present(this.#plans.get(`${kind} ${brokerId}`), 'the request was planned')
  }
}

const idOf = (partition: number) => ({ topic: 't', topicId: 'id', partition })

/** Creates a member that has acquired `offsets` from broker 1, which has no more records. */
function holding(offsets: readonly number[], endsWaitOnRequest = true): Member {
  const member = new Member([1], endsWaitOnRequest)
  member.requests(100)
  member.fetched(1, offsets)
  return member
}

test('leaders with a backlog share exactly the free slots', () => {
  const member = new Member([1, 2])
  expect(member.requests(0)).toEqual([])
  expect(member.requests(4)).toEqual(['1@0 wait 2', '2@0 wait 2'])
  member.fetched(1, [0, 1])
  member.fetched(2, [2, 3])
  expect(member.requests(5)).toEqual(['1@1 take 3', '2@1 take 2'])
  member.fetched(1, [4, 5, 6])
  expect(member.requests(2)).toEqual([])
  // Broker 2 does not respond, and loses the slots that it reserved.
  member.nowMs = member.fetcher.nextDeadlineMs(0)
  expect(member.requests(2)).toEqual(['1@2 take 2'])
})

test('leaders with a backlog take turns for a single slot', () => {
  const member = new Member([1, 2])
  member.requests(1)
  member.fetched(1, [0])
  member.fetched(2, [1])
  expect(member.requests(1)).toEqual(['1@1 take 1'])
  member.fetched(1, [2])
  expect(member.requests(1)).toEqual(['2@1 take 1'])
})

test('acknowledgements are merged into ascending ranges and sent before a long poll', () => {
  const member = holding([0, 1, 2, 3, 5])
  member.acknowledge('accept', 5, 1, 0, 3)
  member.acknowledge('release', 2)
  expect(member.requests(9)).toEqual([
    '1@1 accept 0-1 release 2-2 accept 3-3 accept 5-5',
    '1@2 wait 9',
  ])
  expect(member.finished()).toEqual([])
  member.acknowledged(1)
  expect(member.finished()).toHaveLength(5)
})

test('against Kafka a fetch waits only briefly while an acknowledgement may have to follow it', () => {
  const member = holding([0], false)
  expect(member.fetcher.takeRequests(1, 0)).toMatchObject([{ maxWaitMs: 50 }])
  const finished = holding([0], false)
  finished.acknowledge('accept', 0)
  expect(finished.fetcher.takeRequests(1, 0)).toMatchObject([
    { kind: 'acknowledge' },
    { maxWaitMs: 500 },
  ])
})

test('one lost lock does not fail the acknowledgements that were sent with it', () => {
  const member = holding([0, 1, 2, 3])
  member.acknowledge('accept', 0, 1, 2, 3)
  for (let [request] = member.requests(0); request !== undefined; [request] = member.requests(0)) {
    const [first = 0, last = 0] = request.split(' ')[2]?.split('-').map(Number) ?? []
    member.acknowledged(1, first <= 1 && last >= 1 ? 'INVALID_RECORD_STATE' : 'NONE')
  }
  expect(member.finished()).toEqual([
    '0 confirmed',
    '1 INVALID_RECORD_STATE',
    '2 confirmed',
    '3 confirmed',
  ])
})

test('a lock is renewed after a third of its duration, and expires without a response', () => {
  const member = holding([0])
  member.nowMs = member.fetcher.nextDeadlineMs(0)
  expect([member.nowMs, member.requests(0)]).toEqual([1_000, ['1@1 renew 0-0']])
  member.acknowledged(1)
  member.nowMs = 3_999
  expect(member.requests(0)).toEqual(['1@2 renew 0-0'])
  expect(member.finished()).toEqual([])
  member.nowMs = member.fetcher.nextDeadlineMs(member.nowMs)
  member.requests(0)
  expect([member.nowMs, member.finished()]).toEqual([4_000, ['0 EXPIRED']])
})

test('a lost connection invalidates all locks, and the next fetch opens a new session', () => {
  const member = holding([0, 1])
  member.acknowledge('accept', 0)
  member.requests(1)
  member.disconnected(1)
  expect(member.finished()).toEqual(['1 DISCONNECTED', '0 DISCONNECTED, may be stored'])
  expect(member.requests(1)).toEqual([])
  member.nowMs = member.fetcher.nextDeadlineMs(0)
  expect(member.requests(1)).toEqual(['1@0 wait 1'])
})

test('a leader change invalidates the locks at the old leader and closes its session', () => {
  const member = holding([0])
  member.fetcher.assign([idOf(1)], () => 2)
  expect(member.finished()).toEqual(['0 NOT_LEADER_OR_FOLLOWER'])
  expect(member.requests(1)).toEqual(['1@-1', '2@0 wait 1'])
})

test('an acknowledgement is never sent for a later delivery of the same offset', () => {
  const member = holding([0])
  member.requests(1)
  member.acknowledge('accept', 0)
  member.fetched(1, [0])
  expect(member.finished()).toEqual(['0 EXPIRED'])
  expect(member.requests(0)).toEqual([])
})

test('losing the assignment ends the long poll, and the session closes once no locks remain', () => {
  const member = holding([0])
  member.requests(1)
  member.fetcher.assign([], ({ partition }) => partition)
  expect(member.requests(1)).toEqual(['1@2'])
  member.fetched(1, [])
  member.acknowledged(1)
  expect(member.requests(1)).toEqual([])
  member.acknowledge('accept', 0)
  expect(member.requests(1)).toEqual(['1@3 accept 0-0'])
  member.acknowledged(1)
  expect(member.requests(1)).toEqual(['1@-1'])
  member.acknowledged(1)
  member.requests(1)
  expect(member.fetcher.isUnused).toBe(true)
})
