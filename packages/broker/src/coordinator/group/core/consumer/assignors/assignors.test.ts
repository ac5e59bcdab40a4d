import { Heap, type Random, seededRandom } from '@klamm/base'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Topic } from '../../context.ts'
import { countOf, entriesOf, has, listOf, type PartitionSet } from '../partitions.ts'
import { assignors } from './index.ts'
import type { Subscriber } from './subscribers.ts'

type Result = ReadonlyMap<string, PartitionSet>

const topic = (id: string, partitionCount: number): Topic => ({ id, name: id, partitionCount })

function members(count: number, topics: readonly Topic[], previous?: Result): Subscriber[] {
  return Array.from({ length: count }, (_, i) => {
    return { memberId: `m${i}`, topics, previous: previous?.get(`m${i}`) ?? new Map() }
  })
}

function randomMembers(random: Random, previous?: Result): Subscriber[] {
  const topics = ['a', 'b', 'c', 'd'].map(id => topic(id, random.pick([1, 4, 4, 13])))
  return members(1 + random.below(7), topics, previous).map(member => {
    return { ...member, topics: topics.filter(() => random.chance(0.7)) }
  })
}

function moves(before: Result, after: Result): number {
  return [...after].reduce((sum, [memberId, set]) => {
    const previous = before.get(memberId) ?? new Map()
    return sum + [...entriesOf(set)].filter(([id, index]) => !has(previous, id, index)).length
  }, 0)
}

const loads = (result: Result) => [...result.values()].map(countOf)
const again = (subscribers: readonly Subscriber[], result: Result) => {
  return subscribers.map(each => ({ ...each, previous: result.get(each.memberId) ?? new Map() }))
}

describe.each(Object.entries(assignors))('%s', (_name, assign) => {
  test('does not visit every member for each topic of a shared pattern', () => {
    let visits = 0
    class Counted extends Map<string, ReadonlySet<number>> {
      override get(topicId: string) {
        visits += 1
        return super.get(topicId)
      }
    }
    const topics = Array.from({ length: 300 }, (_, i) => topic(`t${i}`, 1 + (i % 3)))
    const first = assign(members(300, topics))
    const counted = members(300, topics, first).map(member => {
      return { ...member, previous: new Counted(member.previous) }
    })
    expect(assign(counted)).toEqual(first)
    expect(visits).toBeLessThanOrEqual(600)
  })

  test('gives each partition to exactly one subscriber, and a second run changes nothing', () => {
    const random = seededRandom(1)
    let result: Result | undefined
    for (let round = 0; round < 300; round++) {
      const subscribers = randomMembers(random, result)
      const next = assign(subscribers)
      const given = subscribers.flatMap(({ memberId, topics }) => {
        const entries = [...entriesOf(next.get(memberId) ?? new Map())]
        expect(entries.filter(([id]) => !topics.some(each => each.id === id))).toEqual([])
        return entries.map(String)
      })
      const all = [...new Set(subscribers.flatMap(({ topics }) => topics))].flatMap(each => {
        return Array.from({ length: each.partitionCount }, (_, index) => `${each.id},${index}`)
      })
      expect(given.sort()).toEqual(all.sort())
      expect(moves(next, assign(again(subscribers, next)))).toBe(0)
      result = next
    }
  })

  test('moves only the share of a member that joins or leaves', () => {
    const topics = [topic('a', 30), topic('b', 30)]
    const five = assign(members(5, topics))
    const six = assign(members(6, topics, five))
    expect(loads(six)).toEqual([10, 10, 10, 10, 10, 10])
    expect(moves(five, six)).toBe(10)
    expect(moves(six, assign(members(5, topics, six)))).toBe(10)
  })
})

test('uniform: a partition’s owner has at most one partition more than other subscribers', () => {
  const random = seededRandom(2)
  let result: Result | undefined
  for (let round = 0; round < 300; round++) {
    const subscribers = randomMembers(random, result)
    const next = assignors.uniform(subscribers)
    for (const owned of next.values()) {
      const others = subscribers.filter(({ topics }) => topics.some(({ id }) => owned.has(id)))
      const least = Math.min(...others.map(each => countOf(next.get(each.memberId) ?? new Map())))
      expect(countOf(owned) - least).toBeLessThan(2)
    }
    result = next
  }
})

test('uniform gives a new member partitions of every topic', () => {
  const topics = [topic('a', 6), topic('b', 6)]
  const result = assignors.uniform(members(3, topics, assignors.uniform(members(2, topics))))
  const counts = listOf(result.get('m2') ?? new Map()).map(({ partitions }) => partitions.length)
  expect(counts).toEqual([2, 2])
})

test('uniform balances 1,000 members with 50,000 partitions', () => {
  const topics = Array.from({ length: 50 }, (_, i) => topic(`t${i}`, 1_000))
  const result = assignors.uniform(members(1_000, topics, assignors.uniform(members(1, topics))))
  expect(new Set(loads(result))).toEqual(new Set([50]))
})

/** Members with distinct subscriptions: each has a topic of its own besides `shared`. */
function distinctMembers(count: number, shared: Topic, previous?: Result): Subscriber[] {
  return members(count, [], previous).map(member => {
    return { ...member, topics: [shared, topic(member.memberId, 1)] }
  })
}

test('uniform does not visit every subscription for each unassigned partition', () => {
  const peek = vi.spyOn(Heap.prototype, 'peek')
  onTestFinished(() => peek.mockRestore())
  const result = assignors.uniform(distinctMembers(50, topic('a', 1_000)))
  expect(new Set(loads(result))).toEqual(new Set([21]))
  expect(peek.mock.calls.length).toBeLessThan(10 * 1_050)
})

test('uniform stops balancing at its work limit, assigns all, and resumes in the next run', () => {
  const shared = topic('a', 100)
  const subscribers = distinctMembers(10, shared, assignors.uniform(distinctMembers(1, shared)))
  const first = assignors.uniform(subscribers, 500)
  expect(loads(first).reduce((sum, load) => sum + load)).toBe(110)
  expect(Math.max(...loads(first))).toBeGreaterThan(11)
  let result = first
  for (let i = 0; i < 3; i++) result = assignors.uniform(again(subscribers, result), 500)
  expect(new Set(loads(result))).toEqual(new Set([11]))
})

test('uniform’s work limit does not apply to members with identical subscriptions', () => {
  const topics = [topic('a', 50), topic('b', 50)]
  const result = assignors.uniform(members(10, topics, assignors.uniform(members(1, topics))), 1)
  expect(new Set(loads(result))).toEqual(new Set([10]))
})

test('the first assignment by range consists of contiguous ranges', () => {
  const result = assignors.range(members(3, [topic('a', 7)]))
  const ranges = [...result.values()].map(set => listOf(set)[0]?.partitions)
  expect(ranges).toEqual([
    [0, 1, 2],
    [3, 4],
    [5, 6],
  ])
})

test('range co-locates equal partition numbers, even after another assignor was used', () => {
  const topics = [topic('a', 7), topic('b', 7)]
  let result = assignors.uniform(members(4, topics))
  for (const count of [4, 5, 2, 9, 3]) {
    result = assignors.range(members(count, topics, result))
    for (const set of result.values()) expect(set.get('a')).toEqual(set.get('b'))
  }
})

test('uniform keeps each topic even while members come and go', () => {
  const random = seededRandom(3)
  const topics = [topic('a', 12), topic('b', 12), topic('c', 5), topic('d', 7)]
  let result: Result | undefined
  for (let round = 0; round < 200; round++) {
    result = assignors.uniform(members(7, topics, result).filter(() => random.chance(0.8)))
    for (const { id } of topics) {
      const counts = [...result.values()].map(set => set.get(id)?.size ?? 0)
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThan(2)
    }
  }
})
