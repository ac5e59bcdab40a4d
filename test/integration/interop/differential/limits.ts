// Zero, negative and tiny values for the timeouts and sizes of each API.

import {
  AlterPartitionReassignments,
  AlterShareGroupOffsets,
  ConsumerGroupHeartbeat,
  CreatePartitions,
  CreateTopics,
  DeleteRecords,
  DeleteTopics,
  DescribeTopicPartitions,
  ElectLeaders,
  Fetch,
  InitProducerId,
  JoinGroup,
  ListOffsets,
  ListPartitionReassignments,
  OffsetCommit,
  OffsetFetch,
  Produce,
  ShareFetch,
  type ShareFetchRequest,
  UpdateFeatures,
} from '@klamm/protocol'
import {
  commitRequest,
  heartbeatRequest,
  joinRequest,
  joinShareGroup,
  memberId,
  newGroup,
  otherMemberId,
} from './groups.ts'
import {
  type Probe,
  pause,
  produceRequest,
  type Scenarios,
  type Sparse,
  type Topic,
} from './probe.ts'
import { summaryOf } from './summary.ts'

async function timeouts(probe: Probe, timeoutMs: number): Promise<void> {
  const { any } = probe
  const topic = await probe.filledTopic()
  const { name, leader } = topic
  const single = await probe.filledTopic({ replicationFactor: 1 })
  const deletion = (of: Topic, offset: number) => {
    return { timeoutMs, topics: [{ name: of.name, partitions: [{ partitionIndex: 0, offset }] }] }
  }
  await single.leader.see('one replica', DeleteRecords, 2, deletion(single, 2))
  await single.leader.see('one replica', Produce, 9, { ...produceRequest(single), timeoutMs })
  await leader.ask(DeleteRecords, 2, { ...deletion(topic, 1), timeoutMs: 30_000 })
  await leader.see('nothing to delete', DeleteRecords, 2, deletion(topic, 1))
  await leader.see('', DeleteRecords, 2, deletion(topic, 2))
  const latest = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
  await leader.see('', ListOffsets, 10, { replicaId: -1, topics: latest, timeoutMs })
  await leader.see('acks=1', Produce, 9, { ...produceRequest(topic), acks: 1, timeoutMs })
  const created = [{ name: probe.site.newName(), numPartitions: 1, replicationFactor: 1 }]
  await any.see('', CreateTopics, 7, { topics: created, timeoutMs })
  const grown = [{ name, count: 2, assignments: null }]
  await any.see('', CreatePartitions, 3, { topics: grown, timeoutMs })
  const topicPartitions = [{ topic: name, partitions: [0] }]
  await any.see('', ElectLeaders, 2, { topicPartitions, timeoutMs })
  const cancelled = [{ name, partitions: [{ partitionIndex: 0, replicas: null }] }]
  await any.see('', AlterPartitionReassignments, 0, { topics: cancelled, timeoutMs })
  await any.see('', ListPartitionReassignments, 0, { topics: null, timeoutMs })
  await any.see('', UpdateFeatures, 1, { validateOnly: true, timeoutMs })
  await any.see('', DeleteTopics, 5, { topicNames: [single.name], timeoutMs })
  const transactionalId = probe.site.newName()
  const coordinator = await probe.coordinator(transactionalId, 'transaction')
  const init = { transactionalId, transactionTimeoutMs: timeoutMs }
  await coordinator.see('', InitProducerId, 4, init)
  await any.see('idempotent', InitProducerId, 4, { ...init, transactionalId: null })
  for (const field of ['sessionTimeoutMs', 'rebalanceTimeoutMs']) {
    const group = await newGroup(probe, topic)
    await group.coordinator.see(field, JoinGroup, 3, { ...joinRequest(group), [field]: timeoutMs })
  }
  const group = await newGroup(probe, topic)
  const commit = { ...commitRequest(group), retentionTimeMs: timeoutMs }
  await group.coordinator.see('', OffsetCommit, 2, commit)
  await group.coordinator.see('', OffsetFetch, 7, { groupId: group.groupId, topics: null })
  const heartbeat = { ...heartbeatRequest(group), rebalanceTimeoutMs: timeoutMs }
  await group.coordinator.see('', ConsumerGroupHeartbeat, 1, heartbeat)
}

async function fetchSizes(probe: Probe): Promise<void> {
  const topic = await probe.filledTopic()
  const usual = { maxWaitMs: 100, minBytes: 1, maxBytes: 1e6, partitionMaxBytes: 1e6 }
  const cases = Object.keys(usual).flatMap(field => [0, -1, 1].map(value => ({ [field]: value })))
  for (const change of [...cases, { minBytes: 1e9 }, { fetchOffset: -1 }, { fetchOffset: 7 }]) {
    const limits = { ...usual, ...change }
    const topics = [{ topic: topic.name, partitions: [{ partition: 0, ...limits }] }]
    await topic.leader.see(labelOf(change), Fetch, 12, { ...limits, topics })
  }
  for (const responsePartitionLimit of [0, -1]) {
    const request = { topics: [{ name: topic.name }], responsePartitionLimit, cursor: null }
    await probe.any.see(labelOf({ responsePartitionLimit }), DescribeTopicPartitions, 0, request)
  }
}

/** Whether a fetch that lacks minBytes waits. Each of the three batches has 281 bytes. */
async function fetchWaits(probe: Probe): Promise<void> {
  const topic = await probe.filledTopic({ replicationFactor: 1 })
  const usual = { maxWaitMs: 2_000, minBytes: 700, maxBytes: 1e6, partitionMaxBytes: 1e6 }
  const limited = [{ partitionMaxBytes: 700 }, { maxBytes: 700 }, { partitionMaxBytes: 600 }]
  for (const change of [{}, ...limited, { fetchOffset: 2 }]) {
    const limits = { ...usual, ...change }
    const topics = [{ topic: topic.name, partitions: [{ partition: 0, ...limits }] }]
    const startMs = performance.now()
    const summary = summaryOf(await topic.leader.ask(Fetch, 12, { ...limits, topics }))
    const when = performance.now() - startMs < 0.9 * usual.maxWaitMs ? 'at once' : 'after the wait'
    probe.note(`Fetch v12, ${labelOf({ minBytes: 700, ...change })}`, `${when}: ${summary}`)
  }
}

async function shareFetchSizes(probe: Probe): Promise<void> {
  const topic = await probe.filledTopic()
  const usual = { maxWaitMs: 200, minBytes: 1, maxBytes: 1e6, maxRecords: 500, batchSize: 500 }
  const cases = Object.keys(usual).flatMap(field => [0, -1, 1].map(value => ({ [field]: value })))
  const exact = [0, -1, 1].map(maxRecords => ({ shareAcquireMode: 1, maxRecords }))
  const partitions = [{ partitionIndex: 0, startOffset: 0 }]
  const topics = [{ topicId: topic.topicId, topicName: topic.name, partitions }]
  const changes = [...cases, ...exact, { maxBytes: 0, minBytes: 0 }, { minBytes: 1e9 }]
  for (const change of changes) {
    const group = await newGroup(probe, topic)
    const { groupId } = group
    await group.coordinator.ask(AlterShareGroupOffsets, 0, { groupId, topics })
    await joinShareGroup(group)
    const fetchRecords = async (request: Sparse<ShareFetchRequest>, attempts: number) => {
      for (let shareSessionEpoch = 0; shareSessionEpoch < attempts; shareSessionEpoch++) {
        const asked = { groupId, topics, ...usual, ...request, shareSessionEpoch }
        const summary = summaryOf(await topic.leader.ask(ShareFetch, 2, asked))
        if (/acquired|[A-Z]_/.test(summary)) return summary
        await pause(200)
      }
      return 'no records'
    }
    // Another member takes the first batch, so that the share partition is loaded.
    await fetchRecords({ memberId, maxBytes: 1, maxRecords: 1 }, 100)
    const answer = await fetchRecords({ ...change, memberId: otherMemberId }, 5)
    probe.note(`ShareFetch v2, ${labelOf(change)}`, answer)
  }
}

function labelOf(values: object): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ')
}

export const limitScenarios: Scenarios = {
  'timeouts of 0': probe => timeouts(probe, 0),
  'timeouts of -1': probe => timeouts(probe, -1),
  'fetch sizes': fetchSizes,
  'fetch waits': fetchWaits,
  'share fetch sizes': shareFetchSizes,
}
