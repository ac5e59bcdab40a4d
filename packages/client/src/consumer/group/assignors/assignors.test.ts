// Tests each assignor's results, and the guarantees that all assignors give for any group.

import type { Random } from '@klamm/base'
import { seededTest } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import type { Assignor, GroupAssignment, GroupMember } from './assignor.ts'
import { balance } from './balance.ts'
import {
  countOf,
  listOf,
  noPartitions,
  type Partitions,
  partitionsOf,
  partitionsText,
} from './partitions.ts'
import { range } from './range.ts'
import { assignorNamed, isCooperative } from './registry.ts'
import { kafkaJsRoundRobin, roundRobin } from './round-robin.ts'
import { cooperativeSticky, sticky } from './sticky.ts'
import { decodeStickyUserData, encodeGeneration, encodeStickyUserData } from './sticky-user-data.ts'

function member(memberId: string, options: Partial<GroupMember> = {}): GroupMember {
  return {
    memberId,
    groupInstanceId: undefined,
    topics: ['t'],
    owned: noPartitions,
    generationId: -1,
    rackId: undefined,
    userData: undefined,
    ...options,
  }
}

/** Parses a list of partitions, such as `own('t-0 t-2')`. */
function own(text: string): Partitions {
  return partitionsOf(
    text.split(' ').map(item => {
      const [topic = '', partition] = item.split('-')
      return { topic, partition: Number(partition) }
    }),
  )
}

function assign(
  assignor: Assignor,
  members: readonly GroupMember[],
  counts: Record<string, number>,
): Record<string, string> {
  return texts(assignor.assign({ members, partitionCounts: new Map(Object.entries(counts)) }))
}

function texts(assignment: GroupAssignment): Record<string, string> {
  return Object.fromEntries([...assignment].map(([id, all]) => [id, partitionsText(all)]))
}

/** Three racks, two replicas each: partition p is in racks p and p + 1. */
const racks = Array.from({ length: 6 }, (_, p) => ['abc'[p % 3] ?? '', 'abc'[(p + 1) % 3] ?? ''])
const threeRacks = ['a', 'b', 'c'].map(rackId => member(rackId, { rackId, topics: ['t', 'u'] }))

function isNearAll(assignment: GroupAssignment, layout: readonly (readonly string[])[]): boolean {
  return [...assignment].every(([rackId, partitions]) =>
    listOf(partitions).every(({ partition }) => layout[partition]?.includes(rackId)),
  )
}

test.each([range, sticky, cooperativeSticky])(
  '$name assigns partitions that have a replica in the member’s rack (KIP-881)',
  assignor => {
    const partitionCounts = new Map([
      ['t', 6],
      ['u', 6],
    ])
    const partitionRacks = new Map([
      ['t', racks],
      ['u', racks],
    ])
    const assignment = assignor.assign({ members: threeRacks, partitionCounts, partitionRacks })
    expect([...assignment.values()].map(countOf)).toEqual([4, 4, 4])
    expect(isNearAll(assignment, racks)).toBe(true)
    if (assignor !== range) return
    // Co-partitioned topics stay co-partitioned.
    for (const partitions of assignment.values()) {
      expect(partitions.get('t')).toEqual(partitions.get('u'))
    }
  },
)

test.each([range, sticky])(
  '$name puts balance before racks, and ignores racks if each has every partition',
  assignor => {
    const members = threeRacks.map(each => ({ ...each, topics: ['t'] }))
    const partitionCounts = new Map([['t', 6]])
    const assigned = (layout: readonly (readonly string[])[]) =>
      texts(assignor.assign({ members, partitionCounts, partitionRacks: new Map([['t', layout]]) }))
    const plain = texts(assignor.assign({ members, partitionCounts }))
    expect(assigned(racks.map(() => ['a', 'b', 'c']))).toEqual(plain)
    const allInA = assigned([['b'], ...racks.slice(1).map(() => ['a'])])
    expect(Object.values(allInA).map(text => text.split(' ').length)).toEqual([2, 2, 2])
    expect(allInA.b).toContain('t-0')
  },
)

test('a partition moves to a member in a replica’s rack once, and then stays', () => {
  const partitionCounts = new Map([['t', 6]])
  const partitionRacks = new Map([['t', racks]])
  const away = { a: 't-1 t-4', b: 't-2 t-5', c: 't-0 t-3' }
  const owning = (owned: Record<string, string>, generationId: number): GroupMember[] =>
    Object.entries(owned).map(([rackId, text]) => {
      return member(rackId, { rackId, owned: own(text), generationId })
    })
  const input = { members: owning(away, 1), partitionCounts, partitionRacks }
  const moved = balance(input)
  expect(isNearAll(moved, racks)).toBe(true)
  expect(balance({ ...input, members: owning(texts(moved), 2) })).toEqual(moved)
})

test('range gives each member a contiguous range of each topic’s partitions', () => {
  const members = [member('b', { topics: ['t', 'u'] }), member('a', { topics: ['t', 'u'] })]
  expect(assign(range, members, { t: 3, u: 3 })).toEqual({
    a: 't-0 t-1 u-0 u-1',
    b: 't-2 u-2',
  })
})

test('range leaves members without partitions when there are too few', () => {
  const members = [member('a'), member('b'), member('c')]
  expect(assign(range, members, { t: 2 })).toEqual({ a: 't-0', b: 't-1', c: 'none' })
})

test('static members are assigned first, ordered by group instance id', () => {
  const members = [
    member('a'),
    member('z', { groupInstanceId: '2' }),
    member('y', { groupInstanceId: '1' }),
  ]
  expect(assign(range, members, { t: 3 })).toEqual({ y: 't-0', z: 't-1', a: 't-2' })
})

test('round robin continues across topics and skips members that are not subscribed', () => {
  const members = [member('a', { topics: ['t', 'u'] }), member('b', { topics: ['u'] })]
  expect(assign(roundRobin, members, { t: 2, u: 3 })).toEqual({
    a: 't-0 t-1 u-1',
    b: 'u-0 u-2',
  })
  expect(assign(kafkaJsRoundRobin, [member('b'), member('a')], { t: 3 })).toEqual({
    a: 't-0 t-2',
    b: 't-1',
  })
})

test('ignores nonexistent topics, even if a member subscribes to no others', () => {
  for (const assignor of [range, roundRobin, sticky, cooperativeSticky]) {
    const members = [
      member('a', { topics: ['removed', 't'] }),
      member('b', { topics: ['removed'] }),
    ]
    expect(assign(assignor, members, { t: 1 })).toEqual({ a: 't-0', b: 'none' })
  }
})

test('sticky moves only as many partitions as balance requires', () => {
  const userData = encodeStickyUserData(own('t-0 t-1 t-2 t-3'), 4)
  expect(assign(sticky, [member('a', { userData }), member('b')], { t: 4 })).toEqual({
    a: 't-0 t-1',
    b: 't-2 t-3',
  })
})

test('sticky honours the claim of the later generation, and neither claim in a tie', () => {
  const old = encodeStickyUserData(own('t-0 t-1'), 3)
  const recent = encodeStickyUserData(own('t-0'), 4)
  expect(
    assign(sticky, [member('a', { userData: old }), member('b', { userData: recent })], { t: 2 }),
  ).toEqual({ a: 't-1', b: 't-0' })
  const same = encodeStickyUserData(own('t-1'), 4)
  const members = [member('a', { userData: same }), member('b', { userData: same })]
  expect(assign(sticky, members, { t: 2 })).toEqual({ a: 't-0', b: 't-1' })
})

test('ignores user data in an unknown format', () => {
  for (const userData of [new Uint8Array(0), new Uint8Array([1, 2]), new Uint8Array(9).fill(255)]) {
    const result = assign(sticky, [member('a', { userData }), member('b')], { t: 2 })
    expect(result).toEqual({ a: 't-0', b: 't-1' })
    expect(assign(cooperativeSticky, [member('a', { userData }), member('b')], { t: 2 })).toEqual(
      result,
    )
  }
})

test('sticky encodes its user data exactly as the Java client does', () => {
  const bytes = encodeStickyUserData(own('ab-1 ab-7'), 5)
  const hex = '00000001' + '0002' + '6162' + '00000002' + '00000001' + '00000007' + '00000005'
  expect(Buffer.from(bytes).toString('hex')).toBe(hex)
  expect(decodeStickyUserData(bytes)).toEqual({ owned: own('ab-1 ab-7'), generationId: 5 })
  // Before v1 the user data has no generation.
  expect(decodeStickyUserData(bytes.subarray(0, -4))?.generationId).toBe(-1)
  expect(Buffer.from(encodeGeneration(5)).toString('hex')).toBe('00000005')
})

test('cooperative-sticky reassigns a partition only after its owner has revoked it', () => {
  const a = member('a', { owned: own('t-0 t-1 t-2 t-3'), generationId: 1 })
  expect(assign(cooperativeSticky, [a, member('b')], { t: 4 })).toEqual({
    a: 't-0 t-1',
    b: 'none',
  })
  const given = member('a', { owned: own('t-0 t-1'), generationId: 2 })
  expect(assign(cooperativeSticky, [given, member('b', { generationId: 2 })], { t: 4 })).toEqual({
    a: 't-0 t-1',
    b: 't-2 t-3',
  })
})

test('reads the generation from user data for subscriptions older than v2', () => {
  const a = member('a', { owned: own('t-0 t-1'), userData: encodeGeneration(7) })
  const b = member('b', { owned: own('t-0'), generationId: 6 })
  expect(assign(cooperativeSticky, [a, b], { t: 3 })).toEqual({ a: 't-0 t-1', b: 't-2' })
})

test('a partition that a stale member still claims is withheld from all but its true owner', () => {
  const stale = member('a', { owned: own('t-0'), generationId: 3 })
  const owner = member('b', { owned: own('t-0 t-1'), generationId: 4 })
  expect(assign(cooperativeSticky, [stale, owner], { t: 2 })).toEqual({ a: 'none', b: 't-0' })
})

test('one eager assignor in the list makes the rebalance protocol eager', () => {
  expect(isCooperative([cooperativeSticky])).toBe(true)
  expect(isCooperative([cooperativeSticky, range])).toBe(false)
  expect(assignorNamed('sticky')).toBe(sticky)
  expect(assignorNamed('toString')).toBeUndefined()
})

interface Group {
  readonly members: readonly GroupMember[]
  readonly partitionCounts: ReadonlyMap<string, number>
}

function randomGroup(random: Random, isUniform: boolean): Group {
  const topics = ['t', 'u', 'v'].slice(0, 1 + random.below(3))
  const partitionCounts = new Map(topics.map(topic => [topic, random.below(9)]))
  const members = Array.from({ length: 1 + random.below(5) }, (_, index) => {
    const subscribed = isUniform ? topics : topics.filter(() => random.chance(0.7))
    return member(`m${index}`, { topics: subscribed })
  })
  return { members, partitionCounts }
}

/**
 * Randomly adds and removes members and adds partitions. Remaining members own their assignment.
 */
function changed(random: Random, group: Group, assignment: GroupAssignment): Group {
  const generationId = 1 + Math.max(...group.members.map(each => each.generationId))
  const kept = group.members.filter(() => random.chance(0.8))
  const members = kept.map(each => {
    const owned = assignment.get(each.memberId) ?? noPartitions
    return { ...each, owned, generationId, userData: encodeStickyUserData(owned, generationId) }
  })
  if (members.length === 0 || random.chance(0.5)) {
    const topics = group.members[0]?.topics ?? ['t']
    members.push(member(`n${random.below(1_000)}`, { topics }) as (typeof members)[0])
  }
  const partitionCounts = new Map(
    [...group.partitionCounts].map(([topic, count]) => [topic, count + random.below(2)]),
  )
  return { members, partitionCounts }
}

/**
 * Checks that each subscribed partition is assigned to exactly one subscriber. Returns the number
 * of partitions of each member.
 */
function checkComplete(group: Group, assignment: GroupAssignment): number[] {
  const owners = new Map<string, string>()
  for (const [memberId, partitions] of assignment) {
    const topics = group.members.find(each => each.memberId === memberId)?.topics ?? []
    for (const { topic, partition } of listOf(partitions)) {
      expect(topics).toContain(topic)
      expect(owners.get(`${topic}-${partition}`)).toBeUndefined()
      owners.set(`${topic}-${partition}`, memberId)
    }
  }
  const subscribed = new Set(group.members.flatMap(({ topics }) => topics))
  for (const [topic, count] of group.partitionCounts) {
    const expected = subscribed.has(topic) ? count : 0
    expect([...owners.keys()].filter(name => name.startsWith(`${topic}-`)).length).toBe(expected)
  }
  return [...assignment.values()].map(partitions => listOf(partitions).length)
}

for (const assignor of [range, roundRobin, sticky]) {
  seededTest(`${assignor.name} gives every partition to one subscriber`, 60, random => {
    const group = randomGroup(random, random.chance(0.5))
    const first = assignor.assign(group)
    checkComplete(group, first)
    const next = changed(random, group, first)
    checkComplete(next, assignor.assign(next))
  })
}

seededTest('sticky is even, and nothing moves when nothing changed', 60, random => {
  const group = randomGroup(random, true)
  const first = sticky.assign(group)
  const counts = checkComplete(group, first)
  expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1)
  const next = changed(random, group, first)
  const second = sticky.assign(next)
  const later = checkComplete(next, second)
  expect(Math.max(...later) - Math.min(...later)).toBeLessThanOrEqual(1)
  const same = next.members.map(each => {
    return { ...each, userData: encodeStickyUserData(second.get(each.memberId)!, 9) }
  })
  expect(texts(sticky.assign({ ...next, members: same }))).toEqual(texts(second))
})

seededTest(
  'cooperative rounds never share a partition and end with all of it owned',
  60,
  random => {
    let group = randomGroup(random, random.chance(0.5))
    let assignment = cooperativeSticky.assign(group)
    checkComplete(group, assignment)
    for (let change = 0; change < 4; change++) {
      group = changed(random, group, assignment)
      for (let round = 0; ; round++) {
        expect(round).toBeLessThan(3)
        const given = cooperativeSticky.assign(group)
        const isDone = group.members.every(({ memberId, owned }) => {
          const kept = listOf(given.get(memberId)!)
          for (const other of group.members) {
            if (other.memberId === memberId) continue
            for (const { topic, partition } of kept) {
              expect(other.owned.get(topic)?.includes(partition) ?? false).toBe(false)
            }
          }
          return listOf(owned).every(p => given.get(memberId)!.get(p.topic)?.includes(p.partition))
        })
        assignment = given
        if (isDone) break
        const members = group.members.map(each => {
          return { ...each, owned: given.get(each.memberId)!, generationId: each.generationId + 1 }
        })
        group = { ...group, members }
      }
      checkComplete(group, assignment)
    }
  },
)

seededTest('each topic stays even through deploys, which take two rounds at most', 60, random => {
  const topics = Array.from({ length: 2 + random.below(6) }, (_, n) => `t${n}`)
  const partitionCounts = new Map(topics.map(topic => [topic, 1 + random.below(14)]))
  let members: GroupMember[] = []
  for (let change = 0; change < 12; change++) {
    if (members.length > 1 && random.chance(0.4)) members.splice(random.below(members.length), 1)
    else members.push(member(`m${random.below(100)}-${change}`, { topics }))
    for (const generationId of [2 * change, 2 * change + 1]) {
      const given = cooperativeSticky.assign({ members, partitionCounts })
      members = members.map(each => ({ ...each, owned: given.get(each.memberId)!, generationId }))
    }
    const totals = members.map(({ owned }) => listOf(owned).length)
    const byTopic = topics.map(topic => members.map(({ owned }) => owned.get(topic)?.length ?? 0))
    const sums = byTopic.map(counts => counts.reduce((a, b) => a + b))
    expect(sums).toEqual([...partitionCounts.values()])
    const spreads = [totals, ...byTopic].map(counts => Math.max(...counts) - Math.min(...counts))
    expect(Math.max(...spreads)).toBeLessThanOrEqual(1)
  }
})
