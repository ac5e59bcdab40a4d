import { expect, test } from 'vitest'
import { TestCluster } from '../testing/test-cluster.ts'

function cluster(): TestCluster {
  const c = new TestCluster()
  c.register(1)
  return c
}

function alterGroup(c: TestCluster, values: Record<string, string>): string | undefined {
  const configs = Object.entries(values).map(([name, value]) => ({ name, value }))
  const [result] = c.commit(
    c.controller.alterConfigs([{ type: 'group', name: 'g', configs }], false),
  )
  return result?.message ?? result?.error
}

test.each([
  [{ 'share.record.lock.duration.ms': '100' }, 'group.share.min.record.lock.duration.ms (15000)'],
  [{ 'share.auto.offset.reset': 'none' }, 'must be latest, earliest or by_duration'],
  [{ 'errors.deadletterqueue.topic.name': 'dead' }, "must start with 'dlq.'"],
  [{ 'klamm.backoff.topic': '__consumer_offsets' }, 'does not start with __'],
  [{ 'klamm.priority.topics': 'a,a' }, 'distinct topic names, got a,a'],
  [{ 'klamm.priority.topics': 'a,b', 'klamm.ordered': 'true' }, 'cannot be combined'],
  [{ 'errors.deadletterqueue.topic.name': 'dlq.a', 'klamm.priority.topics': 'a,b' }, 'NONE'],
])('the group configs %j result in: %s', (values, message) => {
  expect(alterGroup(cluster(), values)).toContain(message)
})

test('an internal topic cannot become a queue, whose records the leader would delete', () => {
  const c = new TestCluster()
  const configs = [{ name: 'klamm.queue.group', value: 'g' }]
  expect(c.createTopic('__share_group_state', { configs }).message).toContain('internal topic')
})

test('a job store needs a group, and stays a store', () => {
  const store = { name: 'klamm.queue.store', value: 'true' }
  const group = { name: 'klamm.queue.group', value: 'q' }
  const c = cluster()
  const alter = (...configs: (typeof store)[]) =>
    c.commit(c.controller.alterConfigs([{ type: 'topic', name: 'q', configs }], false))[0]?.message
  c.heartbeat(1)
  expect(c.createTopic('q', { configs: [store] }).message).toContain('needs klamm.queue.group')
  expect(c.createTopic('q', { configs: [store, group] }).error).toBe('NONE')
  expect(alter(group)).toContain('cannot be turned off')
  expect(alter(store, group, { name: 'cleanup.policy', value: 'compact' })).toContain('compaction')
})
