// Restores the newest point of a simulated cluster into a new one.

import { uuidFrom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { RestorePoint, restore } from '@klamm/broker/restore'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { clusterOptions, type Site, siteOn } from './site.ts'

const { signal } = new AbortController()

export async function restored({ bucket }: Pick<Site, 'bucket'>, continuesHistory = false) {
  const world = new SimWorld({ seed: 0 })
  const objects = bucket.copy(world.scheduler, world.random('objects'))
  const cluster = new SimCluster({ ...clusterOptions, world, objects })
  const env = { ...world.node('operator').start(), log: silentLogger }
  const brokers = cluster.brokerIds.map(brokerId => {
    const { storage } = cluster.node(brokerId).start()
    const directoryId = uuidFrom(env.random)
    return { brokerId, zone: `zone-${brokerId}`, directoryId, isVoter: true, storage }
  })
  const point = await world.scheduler.settle(RestorePoint.open(objects.view(env.clock), {}, signal))
  await world.scheduler.settle(restore(point, env, { brokers, continuesHistory }, signal))
  for (const id of cluster.brokerIds) cluster.crash(id, 'power')
  const site = await siteOn(cluster)
  return {
    ...site,
    point,
    bucket: objects,
    starts: site.replicas().map(({ log }) => log.logStartOffset),
  }
}
