// The planned steps take a cluster from any state to any desired state, even after an interrupted
// apply. The cluster is modelled here as a plain value that the steps transform.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  type ConfigChange,
  type DesiredCluster,
  type FullAcl,
  newCluster,
  type ObservedBroker,
  type ObservedCluster,
  planSteps,
  type Step,
  textOfAcl,
  textOfStep,
} from './plan-steps.ts'

const zones = ['a', 'b', 'c']

/** Applies a step to the modelled cluster; throws if the step is not possible. */
function done(wanted: DesiredCluster, found: ObservedCluster, step: Step): ObservedCluster {
  const { brokers, topics, users, acls } = found
  switch (step.kind) {
    case 'create':
    case 'start':
      throw new Error('only without a cluster')
    case 'addBroker': {
      const brokerId = Math.max(...brokers.map(broker => broker.brokerId)) + 1
      const added = { brokerId, zone: step.zone, revision: wanted.revision, replicas: 0 }
      return { ...found, brokers: spread([...brokers, added]) }
    }
    case 'balance':
      return { ...found, brokers: spread(brokers) }
    case 'removeBroker': {
      const left = brokers.filter(({ brokerId }) => brokerId !== step.brokerId)
      expect(left).toHaveLength(brokers.length - 1)
      return { ...found, brokers: spread(left, totalOf(brokers)) }
    }
    case 'restartBroker':
      return {
        ...found,
        brokers: brokers.map(broker =>
          broker.brokerId === step.brokerId ? { ...broker, revision: wanted.revision } : broker,
        ),
      }
    case 'upgradeFeatures':
      return { ...found, upgradable: [] }
    case 'resizeVolumes':
      expect(step.bytes).toBeGreaterThan(found.volumeBytes ?? 0)
      return { ...found, volumeBytes: step.bytes }
    case 'setConfig':
      return { ...found, live: changed(found.live, step.changes) }
    case 'serveMetrics':
      return { ...found, metricsPort: step.port }
    case 'closeMetrics':
      expect(found.metricsPort).toBeDefined()
      return { ...found, metricsPort: undefined }
    case 'createTopic':
      expect(topics.map(({ name }) => name)).not.toContain(step.topic.name)
      return { ...found, topics: [...topics, step.topic] }
    case 'addPartitions':
      return {
        ...found,
        topics: topics.map(topic => {
          return topic.name === step.name ? { ...topic, partitions: step.count } : topic
        }),
      }
    case 'setTopicConfig':
      return {
        ...found,
        topics: topics.map(topic => {
          if (topic.name !== step.name) return topic
          return { ...topic, config: changed(topic.config, step.changes) }
        }),
      }
    case 'allow':
      return { ...found, acls: [...acls, step.acl] }
    case 'disallow':
      return { ...found, acls: acls.filter(acl => textOfAcl(acl) !== textOfAcl(step.acl)) }
    case 'setPassword':
      return { ...found, users: { ...users, [step.user]: wanted.users[step.user] ?? '' } }
    case 'removeUser':
      return { ...found, users: changed(users, [{ name: step.user, to: undefined }]) }
  }
}

function totalOf(brokers: readonly ObservedBroker[]): number {
  return brokers.reduce((sum, { replicas }) => sum + replicas, 0)
}

function spread(brokers: readonly ObservedBroker[], total = totalOf(brokers)): ObservedBroker[] {
  return brokers.map((broker, i) => {
    const more = i < total % brokers.length ? 1 : 0
    return { ...broker, replicas: Math.floor(total / brokers.length) + more }
  })
}

function changed(
  before: Readonly<Record<string, string>>,
  changes: readonly Pick<ConfigChange, 'name' | 'to'>[],
): Record<string, string> {
  const after: Record<string, string> = { ...before }
  for (const { name, to } of changes) {
    if (to === undefined) delete after[name]
    else after[name] = to
  }
  return after
}

const few = fc.constantFrom('x', 'y', 'z')
const configs = fc.dictionary(few, few, { maxKeys: 3 })

const anyAcl = fc.record({ user: few, topic: few }).map(
  ({ user, topic }): FullAcl => ({
    principal: `User:${user}`,
    resourceType: 'topic',
    resourceName: topic,
    patternType: 'literal',
    host: '*',
    operation: 'read',
    permission: 'allow',
  }),
)

const anyWanted = fc.record<DesiredCluster>({
  zones: fc.constantFrom(zones),
  brokersPerZone: fc.integer({ min: 1, max: 4 }),
  revision: configs,
  live: configs,
  volumeBytes: fc.integer({ min: 1, max: 9 }),
  topics: fc.uniqueArray(
    fc.record({ name: few, partitions: fc.integer({ min: 1, max: 5 }), config: configs }),
    { selector: ({ name }) => name },
  ),
  users: configs,
  acls: fc.uniqueArray(anyAcl, { selector: textOfAcl }),
  metricsPort: fc.constantFrom(1, 2, 'closed' as const, undefined),
})

/** Earlier applies: the desired state of each, and how many steps ran before its interruption. */
const anyHistory = fc.array(fc.record({ wanted: anyWanted, steps: fc.nat(12) }), {
  minLength: 1,
  maxLength: 5,
})

test('after any interruption, the steps reach the desired state and the next plan is empty', async () => {
  const leads = fc.property(anyHistory, anyWanted, (history, last) => {
    let found = newCluster(history[0]?.wanted ?? last)
    for (const { wanted, steps } of history) {
      for (const step of planSteps(wanted, found).slice(0, steps)) found = done(wanted, found, step)
    }
    for (const step of planSteps(last, found)) {
      // Brokers are added before others are removed, so the broker count never drops below the
      // smaller of the current and the desired count.
      const least = Math.min(found.brokers.length, zones.length * last.brokersPerZone)
      found = done(last, found, step)
      expect(found.brokers.length).toBeGreaterThanOrEqual(least)
    }
    expect(planSteps(last, found)).toEqual([])
    for (const zone of zones) {
      const there = found.brokers.filter(broker => broker.zone === zone)
      expect(there).toHaveLength(last.brokersPerZone)
    }
    expect(found.users).toEqual(last.users)
    expect(found.acls.map(textOfAcl).sort()).toEqual(last.acls.map(textOfAcl).sort())
  })
  await fc.assert(leads, { numRuns: 500 })
})

test('a plan shows old and new values, but no secrets', () => {
  const wanted: DesiredCluster = {
    zones: ['a'],
    brokersPerZone: 1,
    revision: { 'connections.max.reauth.ms': '5000', 'ssl.key.password': 'new' },
    live: { 'max.partitions': '1000' },
    volumeBytes: 2 ** 30,
    topics: [],
    users: {},
    acls: [],
    metricsPort: undefined,
  }
  const before = newCluster({ ...wanted, revision: { 'ssl.key.password': 'old' } })
  const live = { 'max.partitions': '300', 'min.insync.replicas': '2' }
  const steps = planSteps(wanted, { ...before, live, volumeBytes: 2 ** 29 })
  expect(steps.map(textOfStep)).toEqual([
    'volumes: 512 MiB → 1024 MiB',
    'brokers: max.partitions 300 → 1000, min.insync.replicas 2 → default',
    'broker 1 restarts: connections.max.reauth.ms 5000, ssl.key.password changes',
  ])
})

test('features are upgraded only after every broker runs the new version', async () => {
  const [drawn] = await fc.sample(anyWanted, { numRuns: 1, seed: 1 })
  const wanted = { ...(drawn as DesiredCluster), revision: { version: 'new' } }
  const upgradable = [{ name: 'transaction.version', level: 2 }]
  let found: ObservedCluster = {
    ...newCluster({ ...wanted, revision: { version: 'old' } }),
    upgradable,
  }
  const first = planSteps(wanted, found)
  expect(first.map(({ kind }) => kind)).toContain('restartBroker')
  expect(first.map(({ kind }) => kind)).not.toContain('upgradeFeatures')
  for (const step of first) found = done(wanted, found, step)
  expect(planSteps(wanted, found).map(textOfStep)).toEqual(['features: transaction.version 2'])
})
