// Tests the controller mutation quota (KIP-599). The second of two topics exceeds the quota.

import { zeroUuid } from '@klamm/base'
import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ClientQuotaUsage } from '../quota/client-quota-usage.ts'
import { TokenBucket } from '../quota/token-bucket.ts'
import { createPartitions } from './create-partitions.ts'
import { createTopics } from './create-topics.ts'
import { deleteTopics } from './delete-topics.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { clusterOf, servicesOf } from './testing/cluster.ts'

const { NONE, THROTTLING_QUOTA_EXCEEDED: refused } = errorCodes
const topic = { numPartitions: 3, replicationFactor: 1, assignments: [], configs: [] }

/** A quota of one partition per second, with a burst of two. */
function account(nowMs: number): ClientQuotaUsage {
  return new ClientQuotaUsage({
    produced: [],
    fetched: [],
    requestTimeMs: undefined,
    changed: new TokenBucket(1, 2, nowMs),
    maxThrottleMs: 10_000,
  })
}

function twoTopics() {
  const cluster = clusterOf()
  cluster.createTopic('t', { partitionCount: 3 })
  cluster.createTopic('u', { partitionCount: 3 })
  return { cluster, services: servicesOf(cluster), account: account(cluster.nowMs) }
}

// Older versions have no throttle time in their responses.
for (const apiVersion of versionsOf(createTopics).filter(version => version >= 2)) {
  const knows = apiVersion >= 6
  test(`CreateTopics ${apiVersion}: ${knows ? 'rejected' : 'throttled'} over the quota`, async () => {
    const cluster = clusterOf()
    const topics = ['t', 'u'].map(name => ({ ...topic, name }))
    const options = { apiVersion, account: account(cluster.nowMs) }
    const services = servicesOf(cluster)
    const valid = await ask(createTopics, services, options, { topics, validateOnly: true })
    expect(valid.topics.map(({ errorCode }) => errorCode)).toEqual([NONE, NONE])
    const response = await ask(createTopics, services, options, { topics })
    expect(response.topics.map(({ errorCode }) => errorCode)).toEqual([
      NONE,
      knows ? refused : NONE,
    ])
    expect(response.throttleTimeMs).toBe(knows ? 1_000 : 4_000)
    expect(cluster.image.topics.sortedNames()).toEqual(knows ? ['t'] : ['t', 'u'])
  })
}

for (const apiVersion of versionsOf(createPartitions)) {
  const knows = apiVersion >= 3
  test(`CreatePartitions ${apiVersion}: only the added partitions count against the quota`, async () => {
    const { cluster, services, account } = twoTopics()
    const topics = ['t', 'u'].map(name => ({ name, count: 6, assignments: null }))
    const options = { apiVersion, account }
    const response = await ask(createPartitions, services, options, { topics })
    expect(response.results.map(({ errorCode }) => errorCode)).toEqual([
      NONE,
      knows ? refused : NONE,
    ])
    expect(response.throttleTimeMs).toBe(knows ? 1_000 : 4_000)
    expect(cluster.image.topics.byName('u')?.partitions.length).toBe(knows ? 3 : 6)
  })
}

for (const apiVersion of versionsOf(deleteTopics).filter(version => version >= 1)) {
  const knows = apiVersion >= 5
  test(`DeleteTopics ${apiVersion}: deleted partitions count against the quota`, async () => {
    const { cluster, services, account } = twoTopics()
    const names = ['none', 't', 'u']
    const topics = names.map(name => ({ name, topicId: zeroUuid }))
    const request = apiVersion >= 6 ? { topics } : { topicNames: names }
    const response = await ask(deleteTopics, services, { apiVersion, account }, request)
    expect(response.responses.map(({ errorCode }) => errorCode)).toEqual([
      errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
      NONE,
      knows ? refused : NONE,
    ])
    expect(response.throttleTimeMs).toBe(knows ? 1_000 : 4_000)
    expect(cluster.image.topics.sortedNames()).toEqual(knows ? ['u'] : [])
  })
}
