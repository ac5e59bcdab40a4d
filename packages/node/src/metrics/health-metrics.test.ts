// Every sentence of health is counted in a metric, under a code of the table.

import { healthCodes } from '@klamm/protocol/health-codes'
import { stuckReasons } from '@klamm/protocol/job-holds'
import { expect, test } from 'vitest'
import { brokerHealth, clusterHealth, type NodeState } from './health.ts'
import { healthText } from './health-metrics.ts'
import type { NodeReport } from './node-report.ts'
import { reportWith, stateOf } from './testing/reports.ts'

type Jobs = NonNullable<NonNullable<NodeReport['jobStores']>[number]['jobs']>

const { disk, quorum } = reportWith({})
const some = { count: 1, examples: ['private-0'] }
const recent = { count: 1, at: 0, since: 0 }
const jobs = {
  counts: { dead: 2 },
  workers: 0,
  overdue: 1,
  oldestWaitingMs: 1e6,
  invalid: { waiting: 1, dead: 1 },
  unhandled: { jobs: 1, names: [] },
  held: { jobs: 1, steps: [] },
  replaced: { schedulers: ['private'], settings: [] },
  subscription: {
    nowMs: 0,
    missed: 1,
    isFull: true,
    minLag: 1,
    heldKeys: 1,
    lacksNames: true,
    skipped: recent,
    forgotten: recent,
  },
} as unknown as Jobs

/** The parts that make these notices cannot omit the code: their type is `CodedNotice`. */
const noticeCodes = [
  'recovery_gap',
  'disk_filling',
  'subscription_keeps_events',
  'possible_copy',
  'standby_replicas',
  'certificate_expiring',
  'certificate_invalid',
] as const

const troubled = reportWith({
  isServing: false,
  quorum: { ...quorum, leaderId: -1 },
  disk: { ...disk, isFull: true },
  cluster: {
    brokers: [{ brokerId: 2, isServing: false }],
    offline: some,
    underMinIsr: some,
    underReplicated: some,
    lost: some,
    fewReplicas: some,
  },
  clockSkews: [{ brokerId: 1, offsetMs: 1e5, isOutvoted: true }],
  demoted: [{ brokerId: 1, host: 'private', cause: 'disk', peerId: -1 }],
  backup: {
    location: '',
    intervalMs: 1,
    pointMs: 1,
    ageMs: 1e6,
    problem: 'a',
    damage: 'b',
    incomplete: 'c',
    refusedCopy: 'd',
  },
  upgradeWarning: 'unfinished',
  notices: noticeCodes.map((code, i) => ({ code, message: code, isDegrading: i % 2 === 0 })),
  jobStores: stuckReasons.map((reason, partition) => ({
    topic: 'private',
    partition,
    jobs: { ...jobs, keptResultBytes: 2 ** 30, stuck: { reason, jobs: 1 } },
  })),
})
const blocked = ['only 2 of 3 expected instances store data', 'broker 3 is not released'].map(
  action => ({ action, reason: '' }),
)
const autopilot = { brokers: [], awaitedBrokers: 3, decisions: [], blocked, notReady: 'copying' }

const states: NodeState[] = [
  stateOf(reportWith({})),
  { ...stateOf(reportWith({})), applicationProblem: 'it is still starting' },
  { ...stateOf(troubled), warning: 'a stranger' },
  stateOf(reportWith({ autopilot, disk: { ...disk, totalBytes: 100 } })),
  { brokerId: 1, report: undefined, trouble: 'it crashed' },
  { brokerId: 1, report: undefined, refusal: 'it has no lease' },
]

function seriesOf(state: NodeState): { code: string; count: number }[] {
  const lines = healthText([state]).matchAll(/^klamm_health_reasons{code="(\w*)".* (\d+)$/gm)
  return [...lines].map(([, code = '', count]) => ({ code, count: Number(count) }))
}

test.each(states)('the metrics count every reason and warning, and name nothing: %#', state => {
  const { status, reasons, warnings = [] } = clusterHealth([state])
  const sentences = [...reasons, ...warnings, ...brokerHealth(state).reasons]
  expect(seriesOf(state).reduce((sum, { count }) => sum + count, 0)).toBe(sentences.length)
  expect(healthText([state])).toContain(`klamm_health_status{status="${status}"} 1\n`)
  expect(healthText([state])).not.toContain('private')
})

test('every reason has a code of its own, and every code has a reason', () => {
  const found = new Set(states.flatMap(seriesOf).map(({ code }) => code))
  const declared = Object.values(healthCodes)
    .flat()
    .filter(code => code !== 'other')
  expect([...found].sort()).toEqual(declared.sort())
})

test('a notice without a code is counted too', () => {
  const report = reportWith({ notices: [{ message: 'old', isDegrading: true }] })
  expect(seriesOf(stateOf(report))).toEqual([{ code: 'other', count: 1 }])
})
