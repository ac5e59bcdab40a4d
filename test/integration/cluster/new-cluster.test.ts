// The methods of a cluster and of its faults, called right after `startCluster`.

import { startCluster } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { startInMode } from '../test-cluster.ts'

const config = { 'offsets.topic.num.partitions': 2 }

test('a coordinator can be moved before the cluster is ready or the group exists', async () => {
  await using cluster = await startCluster({ mode: 'inline', config })
  for (const to of [2, 3]) {
    await cluster.faults.moveCoordinator({ groupId: 'g', to })
    await using core = cluster.client().core()
    // The broker that responds may be one metadata update behind.
    const coordinator = () => {
      core.coordinators.forget('group', 'g')
      return core.coordinators.find('group', 'g')
    }
    await expect.poll(coordinator, { timeout: 30_000 }).toBe(to)
  }
  await cluster.stop(1)
  const move = cluster.faults.moveCoordinator({ groupId: 'g', to: 1 })
  await expect(move).rejects.toThrow('cannot move to broker 1: it is not running')
})

test('ready() does not wait for a broker that is killed meanwhile', async () => {
  await using cluster = await startCluster({ mode: 'inline' })
  await Promise.all([cluster.ready(), cluster.kill(1)])
  await cluster.start()
  expect(cluster.brokers).toHaveLength(3)
})

test('ready() rejects when the cluster is closed meanwhile', async () => {
  const cluster = await startCluster({ mode: 'inline' })
  await cluster.faults.isolate(1)
  const rejected = expect(cluster.ready()).rejects.toThrow('the cluster was closed')
  await Promise.all([rejected, cluster.close()])
})

test('invalid changes to the brokers are rejected', async () => {
  await using cluster = await startCluster({ mode: 'inline', zones: 1 })
  await expect(cluster.removeBroker(1)).rejects.toThrow("it is the cluster's only broker")
  await expect(cluster.addBroker({ zone: 5 as never })).rejects.toThrow('zone must be a string')
  await expect(cluster.kill(9)).rejects.toThrow('the cluster has the broker ids 1')
})

test('faults can be set while a broker is paused, and apply when it resumes', async () => {
  await using cluster = await startInMode({ mode: 'worker', zones: 1 })
  cluster.pause(1)
  await cluster.faults.answer({ api: 'ListGroups', error: 'CLUSTER_AUTHORIZATION_FAILED' })
  cluster.resume(1)
  await cluster.ready()
  const listed = cluster.client().admin().listGroups()
  await expect(listed).rejects.toMatchObject({ code: 'CLUSTER_AUTHORIZATION_FAILED' })
})
