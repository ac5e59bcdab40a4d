// Observations that test/simulation/explain cannot provoke with Klamm and its own client.

import { expect, test } from 'vitest'
import { diagnose } from './diagnose.ts'
import type { Observations, ObservedPartition, Progress } from './observations.ts'

const member = { memberId: 'm', clientId: 'app', host: '10.0.0.1' }
const seconds = Array.from({ length: 11 }, (_, second) => second)

function partition(
  index: number,
  at: (second: number) => { high: number; position?: number } & Partial<Progress>,
  fields: Partial<ObservedPartition> = {},
): ObservedPartition {
  const samples = seconds.map(second => {
    const { high, position, ...rest } = at(second)
    const progress =
      position === undefined
        ? undefined
        : { position, lag: high - position, finished: position, ...rest }
    return { logStart: 0, lastStable: high, high, progress }
  })
  return { topic: 't', partition: index, leaderId: 1, members: [member], samples, ...fields }
}

function group(type: 'classic' | 'share', fields: Partial<Observations>): Observations {
  const samples = seconds.map(() => ({ state: 'Stable', epoch: undefined, members: [member] }))
  return {
    ...{ kind: 'group', name: 'g', windowMs: 10_000, nowMs: 1_000_000, queue: undefined },
    ...{ partitions: [], replicas: [], fullDisks: [], quotas: [], unchecked: [] },
    group: { type, samples },
    ...fields,
  }
}

test('a slow member that drains one partition before the next is diagnosed as catching up', () => {
  const partitions = [
    partition(0, second => ({ high: 1_000, position: 10 * second })),
    partition(1, () => ({ high: 1_000, position: 0 })),
  ]
  const { diagnosis } = diagnose(group('classic', { partitions }))
  expect(diagnosis.code).toBe('catching_up')
  expect(diagnosis.evidence.join()).toContain('In t-1 the committed offset stayed at 0')
})

test('a group that commits every 30 s gets a warning that asks for a longer window', () => {
  const nextRecord = { offset: 0, timestamp: 1_000_000 - 25_000 }
  const partitions = [
    partition(0, second => ({ high: 150 + 10 * second, position: 0 }), { nextRecord }),
  ]
  expect(diagnose(group('classic', { partitions })).diagnosis).toMatchObject({
    code: 'stalled',
    severity: 'warning',
    nextStep: expect.stringContaining('--window 60s'),
  })
})

test('a group that has never committed is not reported as healthy', () => {
  const partitions = [partition(0, () => ({ high: 5 }))]
  expect(diagnose(group('classic', { partitions }))).toMatchObject({
    diagnosis: {
      code: 'no_committed_offset',
      summary: expect.stringContaining('t-0: it never commits'),
    },
  })
})

test("on Apache Kafka, jitter between a share group's lag and the end offset is not progress", () => {
  const at = (second: number) => {
    const [high, lag] = [100 + 50 * second, 103 + 50 * second - (second % 3)]
    return { high, position: 0, lag, finished: high - lag }
  }
  const { diagnosis } = diagnose(group('share', { partitions: [partition(0, at)] }))
  expect(diagnosis).toMatchObject({ code: 'stalled', severity: 'warning' })
})

test.each([
  ['its client id', [{ clientId: 'app' }], 'problem quota'],
  ['the default client id', [{ clientId: null }], 'problem quota'],
  ['a user, which may not be the consumer’s', [{ user: 'bob' }], 'warning quota'],
  ['another client id', [{ clientId: 'other' }], 'ok catching_up'],
  [
    'the default client id, overridden for its own client id',
    [{ clientId: null }, { clientId: 'app', bytesPerSecond: 1e9 }],
    'ok catching_up',
  ],
])(
  'diagnoses a backlog that is consumed at the rate of a quota for %s',
  (_, entities, expected) => {
    const at = (second: number) => ({ high: 1_000, position: 10 * second })
    const partitions = [partition(0, at, { bytesPerRecord: 100 })]
    const quotas = entities.map(each => ({
      user: undefined,
      clientId: undefined,
      bytesPerSecond: 1_000,
      ...each,
    }))
    const { severity, code } = diagnose(group('classic', { partitions, quotas })).diagnosis
    expect(`${severity} ${code}`).toBe(expected)
  },
)

test('a few keyless records in one partition are attributed to a sticky partitioner', () => {
  const topic = (perSecond: number): Observations => {
    const keys = { records: 50, top: undefined }
    const partitions = [
      partition(0, second => ({ high: perSecond * second }), { keys }),
      partition(1, () => ({ high: 0 })),
    ]
    return group('classic', { kind: 'topic', group: undefined, partitions })
  }
  expect(diagnose(topic(20)).diagnosis.code).toBe('healthy')
  expect(diagnose(topic(2_000)).diagnosis.code).toBe('hot_partition')
})

test('an offset out of range is only a warning in a topic that a stable group no longer reads', () => {
  const read = partition(0, second => ({ high: second, position: second }))
  const old = partition(0, () => ({ high: 100, position: 10 }), { topic: 'old', members: [] })
  const expired = { ...old, samples: old.samples.map(each => ({ ...each, logStart: 50 })) }
  const beyondEnd = partition(1, () => ({ high: 5, position: 9, lag: 0 }))
  const findings = (partitions: ObservedPartition[], state = 'Stable', members = [member]) => {
    const samples = seconds.map(() => ({ state, epoch: undefined, members }))
    const observed = group('classic', { partitions, group: { type: 'classic', samples } })
    const { diagnosis, others } = diagnose(observed)
    return [diagnosis, ...others].map(each => `${each.severity} ${each.code}: ${each.summary}`)
  }
  expect(findings([read, expired])).toEqual([
    expect.stringMatching(/^warning offset_out_of_range: .*1 partition of old\. No member reads/),
  ])
  expect(findings([expired, beyondEnd])[0]).toMatch(/^problem offset_out_of_range: .*beyond/)
  expect(findings([expired], 'Empty', [])[0]).toMatch(/^problem offset_out_of_range/)
  expect(findings([expired], 'PreparingRebalance')[0]).toMatch(/^problem offset_out_of_range/)
})

test('a group without members has the records behind an open transaction left to process', () => {
  const held = partition(0, () => ({ high: 23, position: 0 }), { nextRecord: null, members: [] })
  const partitions = [{ ...held, samples: held.samples.map(each => ({ ...each, lastStable: 2 })) }]
  const samples = seconds.map(() => ({ state: 'Empty', epoch: undefined, members: [] }))
  const observed = group('classic', { partitions, group: { type: 'classic', samples } })
  expect(diagnose(observed).diagnosis.summary).toBe(
    'Group g has no members, and 21 records to process.',
  )
})
