// Records every response that real clients get from real brokers. The history checker must find the
// history consistent, and must report a violation when a bug is injected into the brokers.

import { seededRandom } from '@klamm/base'
import type { AnswerFault, Cluster } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { listOffsets } from '../../../packages/broker/src/apis/list-offsets.ts'
import { GroupService } from '../../../packages/broker/src/coordinator/group/group-service.ts'
import { ProducerStates } from '../../../packages/broker/src/log/core/producer-state.ts'
import { noResponse } from '../../../packages/broker/src/request/handler.ts'
import type { HistoryEvent } from '../../history/event.ts'
import { MixedLoad } from '../../history/mixed-load.ts'
import { Recorder } from '../../history/recorder.ts'
import type { RuleName } from '../../history/rules.ts'
import { verdictOf } from '../../history/verdict.ts'
import { groupMutations } from '../../simulation/mutations/groups.ts'
import { method, type Undo } from '../../simulation/mutations/mutation.ts'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const topic = 'orders'
const partitionCount = 2
const recordsPerCall = 5
const clients = ['klamm', 'kafkajs', 'platformatic']
/**
 * The number of commits that each group must make, so that its members have been through every
 * situation of the workload.
 */
const enoughCommits = 10

interface Harm {
  readonly what: string
  readonly rule: RuleName
  readonly apply: () => Undo
  /** A fault that makes the clients retry. */
  readonly fault?: AnswerFault
  /** Whether the workload has been through the situation in which the bug shows. */
  readonly hasHadEffect?: (history: readonly HistoryEvent[]) => boolean
}

let checkCount = 0

const harms: readonly Harm[] = [
  {
    what: 'some batches are acknowledged and discarded',
    rule: 'lost-write',
    apply: () =>
      method(ProducerStates.prototype, 'check', () => {
        return () => {
          checkCount += 1
          if (checkCount % 20 !== 0) return { kind: 'accept' }
          return { kind: 'duplicate', baseOffset: 0, lastOffset: 0, timestamp: 0 }
        }
      }),
  },
  {
    what: 'a retry is stored twice',
    rule: 'duplicate',
    fault: { api: 'Produce', loses: 'answer', times: 5 },
    apply: () =>
      method(ProducerStates.prototype, 'check', () => {
        return () => ({ kind: 'accept' })
      }),
  },
  {
    what: 'the reported end offset moves backwards',
    rule: 'end-regress',
    apply: () => {
      const firstTold = new Map<string, number>()
      const lagging = (partition: string, offset: number): number => {
        const told = firstTold.get(partition)
        if (offset <= 0 || told !== undefined) return Math.min(offset, (told ?? 1) - 1)
        firstTold.set(partition, offset)
        return offset
      }
      return method(listOffsets, 'handle', original => async (...question) => {
        const answer = await original(...question)
        if (answer === noResponse) return answer
        const topics = answer.topics.map(({ name, partitions }) => ({
          name,
          partitions: partitions.map(found => {
            const offset = lagging(`${name}-${found.partitionIndex}`, found.offset)
            return { ...found, offset }
          }),
        }))
        return { ...answer, topics }
      })
    },
  },
  {
    what: 'offsets are acknowledged and not committed',
    rule: 'commit-regress',
    apply: () =>
      method(GroupService.prototype, 'commitOffsets', () => {
        return async ({ topics }) => ({
          topics: topics.map(({ topic: name, partitions }) => ({
            topic: name,
            partitions: partitions.map(({ partition }) => ({ partition, error: 'NONE' })),
          })),
        })
      }),
  },
  {
    what: 'two members are given the same partitions',
    rule: 'double-owner',
    hasHadEffect: history => {
      const owned = history.filter(each => each.event === 'own')
      const generations = owned.map(({ group, generation }) => `${group}/${generation}`)
      return new Set(generations).size < generations.length
    },
    apply: () => {
      const mutation = groupMutations.find(({ name }) => name === 'grp-double-owner')
      if (mutation === undefined) throw new Error('mutation grp-double-owner not found')
      return mutation.apply()
    },
  },
]

/** With these configs, the cleaner compacts everything but the newest batch on its next pass. */
const compaction = {
  'cleanup.policy': 'compact',
  'min.cleanable.dirty.ratio': '0.01',
  'segment.ms': '1',
}

interface RunOptions extends Pick<Harm, 'fault' | 'hasHadEffect'> {
  readonly isCompacted?: boolean
}

/**
 * Runs the workload until every group has committed often enough and, for a compacted topic, the
 * first record has been compacted away.
 */
async function run(options: RunOptions = {}): Promise<readonly HistoryEvent[]> {
  const { fault, hasHadEffect = () => true, isCompacted = false } = options
  const config = { 'log.cleaner.backoff.ms': 100 }
  await using cluster = await testCluster({ mode: 'inline', durability: 'memory', config })
  await using admin = cluster.client().admin()
  const configs = isCompacted ? compaction : {}
  await admin.createTopics({ topics: [{ topic, numPartitions: partitionCount, configs }] })
  const history: HistoryEvent[] = []
  const recorder = new Recorder(event => history.push(event))
  const { bootstrapServers } = cluster
  const place = { recorder, bootstrapServers, topic, partitionCount }
  const random = seededRandom(1)
  const startMs = performance.now()
  const load = new MixedLoad({
    ...place,
    random,
    recordsPerCall,
    sendPauseMs: 50,
    // On a slow machine a member with a fixed lifetime could leave before its first commit.
    get maxLifeMs() {
      return Math.max(3_000, performance.now() - startMs)
    },
    membersVanish: false,
    isCompacted,
  })
  load.start()
  if (fault !== undefined) await cluster.faults.answer(fault)
  const commitCounts = (): number[] => {
    const commits = history.flatMap(each => {
      return each.event === 'invoke' && each.commits !== undefined ? each.process : []
    })
    return clients.map(client => commits.filter(name => name.startsWith(client)).length)
  }
  const hasCommitted = async () => Math.min(...commitCounts()) >= enoughCommits || undefined
  const questionCount = () => {
    return history.filter(each => each.event === 'invoke' && each.asksEnds).length
  }
  await eventually(
    hasCommitted,
    () => `waiting for ${enoughCommits} commits each from ${clients}, got ${commitCounts()}`,
  )
  await eventually(async () => hasHadEffect(history) || undefined, 'waiting for the bug to show')
  const isShorter = async () => (await firstOffset(cluster)) > 0 || undefined
  if (isCompacted) await eventually(isShorter, 'the first record is compacted away')
  // The topic now has records. Wait until the auditor has received the end offsets at least twice
  // more.
  const enoughQuestions = questionCount() + 3
  const hasAsked = async () => questionCount() >= enoughQuestions || undefined
  await eventually(hasAsked, 'waiting for the auditor to request end offsets')
  await load.stop()
  expect(load.givenUp).toEqual([])
  await load.readAll()
  recorder.flush()
  return history
}

async function firstOffset(cluster: Cluster): Promise<number> {
  const partitions = [{ topic, partition: 0 }]
  await using consumer = cluster.client().consumer({ partitions, fromBeginning: true })
  for await (const { offset } of consumer.messages()) return offset
  return 0
}

type StoredRecord = readonly [offset: number, value: number]

/**
 * Returns the records that consumers appear to read in place of `record`. `value` identifies the
 * record to corrupt.
 */
type Damage = (record: StoredRecord, value: number) => readonly StoredRecord[]

const loss: Damage = ([offset, value], lost) => (value === lost ? [] : [[offset, value]])

const damages: readonly (readonly [rule: RuleName, damage: Damage])[] = [
  ['lost-write', loss],
  ['phantom', ([offset, value], lost) => [[offset, value === lost ? 4_000_000 : value]]],
  ['duplicate', ([offset, value], doubled) => [[offset, value === doubled + 1 ? doubled : value]]],
  [
    'send-order',
    ([offset, value], first) => {
      if (value === first) return [[offset, first + 1]]
      return [[offset, value === first + 1 ? first : value]]
    },
  ],
]

function damaged(
  history: readonly HistoryEvent[],
  damage: Damage,
  value = recordsPerCall + 1,
): readonly HistoryEvent[] {
  return history.map(event => {
    if (event.event !== 'poll') return event
    const polled = event.polled.flatMap(([partition, offset, first, count]) => {
      if (partition !== `${topic}-0`) return [[partition, offset, first, count] as const]
      const records = Array.from({ length: count }, (_, i) => [offset + i, first + i] as const)
      const left = records.flatMap(record => damage(record, value))
      return left.map(([at, what]) => [partition, at, what, 1] as const)
    })
    return { ...event, polled }
  })
}

test('the history of three clients is consistent, and the checker detects each corruption', async () => {
  const history = await run()
  const { explanations } = await verdictOf(() => history)
  expect(explanations).toEqual([])
  for (const [rule, damage] of damages) {
    const { counts } = await verdictOf(() => damaged(history, damage))
    expect([...counts.keys()]).toContain(rule)
  }
})

test('a compacted topic keeps the last value of every key, and the checker detects a loss', async () => {
  const history = await run({ isCompacted: true })
  const { explanations } = await verdictOf(() => history)
  expect(explanations).toEqual([])
  // Use the sends of the Klamm producer, because it always learns the offsets of its records.
  const sent = history.flatMap(each => {
    if (each.event !== 'invoke' || !each.process.startsWith('klamm-producer')) return []
    return (each.sends ?? []).filter(([partition]) => partition === `${topic}-0`)
  })
  const value = sent.at(-1)?.[1]
  const { counts } = await verdictOf(() => damaged(history, loss, value))
  expect([...counts.keys()]).toContain('compaction-lost-latest')
})

test.each(harms)('$rule: $what', async harm => {
  const undo = harm.apply()
  try {
    const history = await run(harm)
    const { counts } = await verdictOf(() => history)
    expect([...counts.keys()]).toContain(harm.rule)
  } finally {
    undo()
  }
})
