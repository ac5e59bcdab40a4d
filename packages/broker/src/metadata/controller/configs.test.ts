import { expect, test } from 'vitest'
import { TestCluster } from '../testing/test-cluster.ts'
import type { ConfigChange, ConfigOperation, ConfigResource } from './types.ts'

function cluster(): TestCluster {
  const cluster = new TestCluster()
  cluster.start([1, 2])
  cluster.createTopic('t')
  return cluster
}

const topic: ConfigResource = { type: 'topic', name: 't' }
const all: ConfigResource = { type: 'broker', name: '' }
const one: ConfigResource = { type: 'broker', name: '1' }

function change(name: string, operation: ConfigOperation, value?: string): ConfigChange {
  return { name, operation, value }
}

function alter(
  c: TestCluster,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
  validateOnly = false,
) {
  const outcome = c.controller.incrementalAlterConfigs([{ ...resource, changes }], validateOnly)
  const [reply] = c.commit(outcome)
  return reply?.error
}

const valuesOf = (c: TestCluster, { type, name }: ConfigResource) =>
  Object.fromEntries(c.image.configs.of(type, name))

test('values are set and deleted, and only differences are written', () => {
  const c = cluster()
  const set = [change('retention.ms', 'set', '5'), change('segment.ms', 'set', '6')]
  expect(alter(c, topic, set)).toBe('NONE')
  expect(valuesOf(c, topic)).toEqual({ 'retention.ms': '5', 'segment.ms': '6' })
  const length = c.log.length
  expect(alter(c, topic, set)).toBe('NONE')
  expect(c.log.length).toBe(length)
  expect(alter(c, topic, [change('retention.ms', 'delete')])).toBe('NONE')
  expect(valuesOf(c, topic)).toEqual({ 'segment.ms': '6' })
})

test('append and subtract change a list by elements, starting from its default', () => {
  const c = cluster()
  expect(alter(c, topic, [change('cleanup.policy', 'append', 'compact')])).toBe('NONE')
  expect(valuesOf(c, topic)).toEqual({ 'cleanup.policy': 'delete,compact' })
  expect(alter(c, topic, [change('cleanup.policy', 'append', 'compact, delete')])).toBe('NONE')
  expect(valuesOf(c, topic)).toEqual({ 'cleanup.policy': 'delete,compact' })
  expect(alter(c, topic, [change('cleanup.policy', 'subtract', 'delete,other')])).toBe('NONE')
  expect(valuesOf(c, topic)).toEqual({ 'cleanup.policy': 'compact' })
  expect(alter(c, topic, [change('cleanup.policy', 'append', 'other')])).toBe('INVALID_CONFIG')
  expect(alter(c, topic, [change('retention.ms', 'append', '5')])).toBe('INVALID_CONFIG')
})

test('the changes to one resource are applied atomically', () => {
  const c = cluster()
  const half = [change('retention.ms', 'set', '5'), change('segment.ms', 'set', 'never')]
  expect(alter(c, topic, half)).toBe('INVALID_CONFIG')
  expect(valuesOf(c, topic)).toEqual({})
})

test('a validate-only request changes nothing', () => {
  const c = cluster()
  expect(alter(c, topic, [change('retention.ms', 'set', '5')], true)).toBe('NONE')
  expect(alter(c, topic, [change('retention.ms', 'set', 'x')], true)).toBe('INVALID_CONFIG')
  expect(valuesOf(c, topic)).toEqual({})
})

test('rejects unknown config names, invalid values and unknown resources', () => {
  const c = cluster()
  const set = change('retention.ms', 'set', '5')
  expect(alter(c, topic, [change('no.such.config', 'set', '5')])).toBe('INVALID_CONFIG')
  expect(alter(c, topic, [change('retention.ms', 'set')])).toBe('INVALID_REQUEST')
  expect(alter(c, topic, [set, change('retention.ms', 'delete')])).toBe('INVALID_REQUEST')
  expect(alter(c, { type: 'topic', name: 'u' }, [set])).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  expect(alter(c, { type: 'topic', name: 'a b' }, [set])).toBe('INVALID_TOPIC_EXCEPTION')
  expect(alter(c, { type: 'topic', name: '' }, [set])).toBe('INVALID_REQUEST')
  const number = change('message.max.bytes', 'set', '5')
  for (const name of ['x', '-1', '01', ' 1']) {
    expect(alter(c, { type: 'broker', name }, [number])).toMatch(/^INVALID_REQUEST|NOT_REGISTERED$/)
  }
  expect(alter(c, { type: 'broker', name: '9' }, [number])).toBe('BROKER_ID_NOT_REGISTERED')
})

test('configs that contradict each other are rejected', () => {
  const c = cluster()
  expect(alter(c, topic, [change('min.compaction.lag.ms', 'set', '10')])).toBe('NONE')
  expect(alter(c, topic, [change('max.compaction.lag.ms', 'set', '5')])).toBe('INVALID_CONFIG')
  expect(alter(c, topic, [change('max.compaction.lag.ms', 'set', '10')])).toBe('NONE')
})

test('only dynamic broker configs can be altered, per broker or cluster-wide', () => {
  const c = cluster()
  const number = change('message.max.bytes', 'set', '5')
  expect(alter(c, one, [number])).toBe('NONE')
  expect(alter(c, all, [number])).toBe('NONE')
  expect(valuesOf(c, one)).toEqual({ 'message.max.bytes': '5' })
  expect(valuesOf(c, all)).toEqual({ 'message.max.bytes': '5' })
  const listeners = change('advertised.listeners', 'set', 'PLAINTEXT://h:1')
  expect(alter(c, one, [listeners])).toBe('INVALID_CONFIG')
})

test('configs that the controller uses can be set only cluster-wide', () => {
  const c = cluster()
  for (const name of ['min.insync.replicas', 'num.partitions', 'default.replication.factor']) {
    expect(alter(c, one, [change(name, 'set', '2')])).toBe('INVALID_CONFIG')
    expect(alter(c, all, [change(name, 'set', '2')])).toBe('NONE')
  }
})

test('lowering the default min.insync.replicas clears the ELR in the same log entry', () => {
  const c = cluster()
  expect(alter(c, all, [change('min.insync.replicas', 'set', '2')])).toBe('NONE')
  c.createPartition('u', [1, 2])
  c.createPartition('v', [1, 2], [['min.insync.replicas', '2']])
  c.kill([2])
  expect(c.partition('u')).toMatchObject({ isr: [1], elr: [2] })
  expect(alter(c, all, [change('min.insync.replicas', 'delete')])).toBe('NONE')
  expect(c.partition('u')).toMatchObject({ isr: [1], elr: [] })
  expect(c.log.at(-1)?.records.map(({ kind }) => kind)).toEqual(['config', 'partitionChange'])
  expect(c.partition('v')).toMatchObject({ isr: [1], elr: [2] })
})

test('a leaderless partition keeps its eligible replicas when min.insync.replicas is lowered', () => {
  const c = cluster()
  c.createPartition('u', [1, 2], [['min.insync.replicas', '2']])
  c.kill([1, 2])
  const resource = { type: 'topic', name: 'u' } as const
  expect(alter(c, resource, [change('min.insync.replicas', 'set', '1')])).toBe('NONE')
  expect(c.partition('u')).toMatchObject({ leader: -1, elr: [1, 2] })
})

test('a request with many resources is not processed in quadratic time', () => {
  let looks = 0
  const resources = Array.from({ length: 1_000 }, (_, i) => ({
    type: 'topic' as const,
    configs: [],
    get name() {
      looks += 1
      return `t${i}`
    },
  }))
  expect(cluster().controller.alterConfigs(resources, true).reply).toHaveLength(1_000)
  expect(looks).toBeLessThan(20_000)
})

test('a resource named twice is rejected', () => {
  const c = cluster()
  const changes = [change('retention.ms', 'set', '5')]
  const twice = [
    { ...topic, changes },
    { ...topic, changes },
  ]
  const reply = c.commit(c.controller.incrementalAlterConfigs(twice, false))
  expect(reply.map(({ error }) => error)).toEqual(['INVALID_REQUEST', 'INVALID_REQUEST'])
})

test('the legacy AlterConfigs replaces all configs that were set', () => {
  const c = cluster()
  alter(c, topic, [change('retention.ms', 'set', '5'), change('segment.ms', 'set', '6')])
  const replace = (...configs: { name: string; value: string | undefined }[]) => {
    const [reply] = c.commit(c.controller.alterConfigs([{ ...topic, configs }], false))
    return reply?.error
  }
  expect(replace({ name: 'segment.ms', value: '7' })).toBe('NONE')
  expect(valuesOf(c, topic)).toEqual({ 'segment.ms': '7' })
  expect(replace({ name: 'segment.ms', value: undefined })).toBe('INVALID_REQUEST')
  expect(replace({ name: 'segment.ms', value: 'x' })).toBe('INVALID_CONFIG')
  expect(replace({ name: 'segment.ms', value: '1' }, { name: 'segment.ms', value: '2' })).toBe(
    'INVALID_REQUEST',
  )
  expect(valuesOf(c, topic)).toEqual({ 'segment.ms': '7' })
})

test('group resources accept group configs', () => {
  const c = cluster()
  const group = { type: 'group', name: 'g' } as const
  const timeout = change('consumer.session.timeout.ms', 'set', '50000')
  expect(alter(c, group, [timeout])).toBe('NONE')
  expect(alter(c, group, [change('retention.ms', 'set', '5')])).toBe('INVALID_CONFIG')
  expect(alter(c, { type: 'group', name: '' }, [timeout])).toBe('INVALID_REQUEST')
  for (const value of ['44999', '60001']) {
    expect(alter(c, group, [{ ...timeout, value }])).toBe('INVALID_CONFIG')
  }
})

test('max.connections.per.ip can be 0 only if an override allows some connections', () => {
  const c = cluster()
  const none = change('max.connections.per.ip', 'set', '0')
  const some = change('max.connections.per.ip.overrides', 'set', '10.0.0.1:5')
  const useless = change('max.connections.per.ip.overrides', 'set', '10.0.0.1:0')
  for (const resource of [all, one]) {
    expect(alter(c, resource, [none])).toBe('INVALID_CONFIG')
    expect(alter(c, resource, [none, useless])).toBe('INVALID_CONFIG')
  }
  expect(alter(c, all, [none, some])).toBe('NONE')
  expect(alter(c, all, [change('max.connections.per.ip.overrides', 'delete')])).toBe(
    'INVALID_CONFIG',
  )
  expect(alter(c, one, [change('log.retention.ms', 'set', '5')])).toBe('NONE')
})
