// The replicas of broker 1 in a cluster of three, whose metadata a test changes and publishes.

import { type StorageEngine, silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { changesBetween, MetadataImage } from '../../metadata/index.ts'
import { TestCluster, testId } from '../../metadata/testing/test-cluster.ts'
import { MemoryEngine } from '../../storage/engine/memory-engine.ts'
import { openSegmentStore } from '../../storage/segments/segment-store.ts'
import { settled } from '../../testing/turns.ts'
import { PartitionManager } from '../partition-manager.ts'
import type { ReplicaId } from '../replica-id.ts'

export interface ManagedOptions {
  /** Ids of logs that exist in the store but not in the metadata. */
  readonly strays?: readonly string[]
  /** The storage engine of an earlier run of the broker. */
  readonly engine?: StorageEngine
  readonly cluster?: TestCluster
  /** Distinguishes the runs of the broker. */
  readonly incarnation?: number
}

/** Creates the partition manager of broker 1, with the given incarnation. */
export async function managed(options: ManagedOptions = {}) {
  const { strays = [], engine = new MemoryEngine(), incarnation = 99 } = options
  const clock = new TestClock()
  const cluster = options.cluster ?? new TestCluster()
  const store = await openSegmentStore(engine, {
    log: silentLogger,
    cacheBytes: 0,
    onFailure(error) {
      throw error
    },
  })
  for (const id of strays) store.log(id)
  const events: string[] = []
  const note = (text: string) => events.push(text)
  const reports: { readonly replicas: readonly ReplicaId[]; readonly done: () => void }[] = []
  const manager = new PartitionManager({
    brokerId: 1,
    incarnationId: testId(incarnation),
    clock,
    log: silentLogger,
    store,
    staticConfigs: new Map(),
    diskRejection: () => undefined,
    propose: partition => note(`propose ${partition.topicName}`),
    reportLosses(replicas) {
      const { promise, resolve } = Promise.withResolvers<void>()
      reports.push({ replicas, done: resolve })
      return promise
    },
    follow: ({ topicName }, leaderId, epoch) => note(`follow ${topicName} ${leaderId} ${epoch}`),
    unfollow: ({ topicName }) => note(`unfollow ${topicName}`),
    onLeadership: ({ topicName }, leads) => note(`${leads ? 'leads' : 'led'} ${topicName}`),
    onFailure(error) {
      throw error
    },
  })
  if (options.cluster === undefined) cluster.start([1, 2, 3])
  let before = MetadataImage.empty
  const publish = () => {
    const after = cluster.replayed
    manager.publish(changesBetween(before, after))
    before = after
    return events.splice(0)
  }
  const begin = () => {
    cluster.register(1, { incarnation })
    if (manager.mayUnfence) cluster.heartbeat(1)
    return publish()
  }
  const partition = (name: string) => {
    const topic = cluster.image.topics.byName(name)
    return topic === undefined ? undefined : manager.get(topic.id, 0)
  }
  /** Completes all loss reports as if the controller had responded. Returns the new events. */
  const reported = async () => {
    for (const { done } of reports.splice(0)) done()
    await settled()
    return events.splice(0)
  }
  /** Stops the partition manager and closes its store cleanly. */
  const stop = async () => {
    await manager[Symbol.asyncDispose]()
    await store.close()
    events.splice(0)
  }
  return { clock, cluster, store, manager, reports, publish, begin, partition, reported, stop }
}
