// Restores an incomplete point into a cluster of its own. No client of the run can judge it.
//
// BAK-7 it starts, reports the partitions as lost, no transaction stays open, and no group is ahead

import { uuidFrom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { RestorePoint, restore } from '@klamm/broker/restore'
import { Kafka } from '@klamm/client'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { Steps } from '../jobs/running.ts'
import { demand } from '../violation.ts'
import { type Change, objectsAfter, type Point } from './store-checker.ts'

const { signal } = new AbortController()

export async function restoreIncomplete(point: Point, changes: readonly Change[]): Promise<void> {
  const world = new SimWorld({ seed: 0 })
  const bucket = new SimObjectStore(world.scheduler, world.random('objects'))
  for (const [key, bytes] of objectsAfter(changes.slice(0, point.changeCount))) {
    bucket.objects.set(key, bytes)
  }
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config: new Map() })
  const env = { ...world.node('operator').start(), log: silentLogger }
  const brokers = cluster.brokerIds.map(brokerId => {
    const { storage } = cluster.node(brokerId).start()
    const directoryId = uuidFrom(env.random)
    return { brokerId, zone: `zone-${brokerId}`, directoryId, isVoter: true, storage }
  })
  const opening = RestorePoint.open(bucket.view(env.clock), point, signal)
  const opened = await world.scheduler.settle(opening)
  await world.scheduler.settle(restore(opened, env, { brokers }, signal))
  for (const id of cluster.brokerIds) cluster.crash(id, 'power')
  const steps = new Steps(cluster, () => {})
  await steps.boot()
  const lost = cluster.running[0]?.report().cluster.lost?.count ?? 0
  demand('BAK-7', lost > 0, () => `a cluster that was restored from ${point.key} reports no loss`)
  await steps.until('BAK-7', () => {
    const replicas = cluster.running.flatMap(({ partitions }) => partitions.all)
    const open = replicas.find(each => each.lastStableOffset < each.log.logEndOffset)
    return open && `${open.topicName}-${open.partitionIndex} has an open transaction`
  })
  await steps.done('BAK-7', checkGroups(cluster))
}

async function checkGroups({ world, running }: SimCluster): Promise<void> {
  const admin = new Kafka({ brokers: ['broker-1:9092'], env: world.node('client').start() }).admin()
  const replicas = running.flatMap(({ partitions }) => partitions.all)
  for (const { groupId } of await admin.listGroups()) {
    for (const { topic, partitions } of await admin.fetchOffsets({ groupId })) {
      for (const { partition, offset } of partitions) {
        const { log } =
          replicas.find(p => p.topicName === topic && p.partitionIndex === partition) ?? {}
        demand('BAK-7', Number(offset) <= (log?.logEndOffset ?? Number.POSITIVE_INFINITY), () => {
          return `${groupId} is at offset ${offset} of ${topic}-${partition}, beyond its end`
        })
      }
    }
  }
}
