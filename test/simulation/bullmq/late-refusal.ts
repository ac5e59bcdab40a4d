// A flow whose child in another queue is refused, after its other child has done what `how` says.

import { StoreCluster } from '../jobs/store-cluster.ts'
import { Application, claim } from './calls.ts'

/** Returns the parent's state before and after the refusal. */
export async function refuseChildLate(how: string): Promise<[string, string]> {
  const config = { 'default.replication.factor': '3' }
  const site = await StoreCluster.start({ brokers: 3, config })
  const app = new Application(site.world.node('app').start(), [1, 2, 3])
  const [parents, producer, worker] = [app.open('b'), app.open(), app.worker('b')]
  const taken = { queue: 'c', id: 'taken' }
  const complete = async () => {
    const job = await site.settle(claim(worker, 'token'))
    await site.settle(worker.moveToCompleted(job as never, 1, false, 'token', false))
  }
  await site.settle(app.addFlow(producer, [{ queue: 'b', id: 'first', children: [taken] }]))
  if (how === 'had completed before the flow') {
    await site.settle(app.add(parents, 1, { jobId: 'other' }))
    await complete()
  }
  const configure = (count: number) => {
    const configs = { 'min.insync.replicas': count }
    return site.settle(
      site.admin.alterConfigs({ resources: [{ type: 'topic', name: 'c', configs }] }),
    )
  }
  // The queue of the refused child accepts no writes for now.
  await configure(3)
  const leaders = ['b', 'c'].map(name => site.leader(name)?.brokerId)
  site.cluster.crash([1, 2, 3].find(id => !leaders.includes(id)) as number, 'process')
  await site.runFor(15_000)
  const children = [{ queue: 'b', id: 'other' }, taken]
  app.addFlow(producer, [{ queue: 'b', id: 'second', children }]).catch(() => {})
  await site.runFor(1_000)
  if (how === 'has completed') await complete()
  if (how === 'was removed') await site.settle(parents.remove('other', false))
  const before = await site.settle(parents.getState('second'))
  await configure(2)
  await site.runFor(10_000)
  return [before, await site.settle(parents.getState('second'))]
}
