// One of three brokers has a wrong clock, from its start or after a jump, while a queue is in
// use. It must lead nothing, health must name it, and no delayed job may run early (CLOCK-1).

import { readHealthFacts } from '../../../packages/inspect/src/health/read-health.ts'
import { healthOf } from '../../../packages/inspect/src/health/rule.ts'
import { add, StoreCluster } from '../jobs/store-cluster.ts'
import { demand } from '../violation.ts'

export const hourMs = 3_600_000

/** Two heartbeats, and the commit of the controller's decision. */
const noticeMs = 4_500

export const preferred = {
  partitions: ['before', 'after'].flatMap(topic =>
    [0, 1, 2].map(partition => ({ topic, partition })),
  ),
}

export interface WrongClock {
  readonly who: 'leader' | 'controller' | 'follower'
  readonly offsetMs: number
  /** Whether the broker restarts with the wrong clock. */
  readonly restarts: boolean
}

export const wrongClocks = (['leader', 'controller', 'follower'] as const).flatMap(who =>
  [hourMs, -hourMs].flatMap(offsetMs =>
    [false, true].map((restarts): WrongClock => ({ who, offsetMs, restarts })),
  ),
)

/** The messages about clocks in the health that a client reads. */
export async function clockReasons(site: StoreCluster): Promise<string[]> {
  const { reasons } = healthOf(await site.settle(readHealthFacts(site.admin, () => ({}))))
  return reasons.filter(({ problem }) => problem === 'clock').map(({ message }) => message)
}

/** The leader of each partition. */
export function leadersOf({ cluster }: StoreCluster): number[] {
  const controller = cluster.running.find(({ quorum }) => quorum.controller.isActive)
  const topics = [...(controller?.quorum.image.topics.values() ?? [])]
  return topics.flatMap(({ partitions }) => partitions.map(({ leader }) => leader))
}

async function restart(site: StoreCluster, brokerId: number): Promise<void> {
  site.cluster.crash(brokerId, 'process')
  await site.runFor(500)
  site.cluster.start(brokerId)
  await site.until(() => site.cluster.isReady())
}

/** Rejects with a violation of CLOCK-1. */
export async function runWrongClock({ who, offsetMs, restarts }: WrongClock, seed = 1) {
  const site = await StoreCluster.start({ seed, brokers: 3 })
  const { cluster, admin } = site
  const controllerId = (): number => cluster.running[0]?.quorum.controllerId ?? -1
  const leaderId = site.leader()?.brokerId ?? -1
  const followerId = cluster.brokerIds.find(id => id !== leaderId && id !== controllerId()) ?? -1
  const wrongId = { leader: leaderId, controller: controllerId(), follower: followerId }[who]
  const createTopic = (topic: string) =>
    site.settle(admin.createTopics({ topics: [{ topic, numPartitions: 3, replicationFactor: 3 }] }))
  const watchFor = async (ms: number): Promise<void> => {
    for (const endMs = site.wallMs + ms; site.wallMs < endMs; await site.runFor(250)) {
      await site.alter([add(`soon-${site.wallMs}`, { runAt: site.wallMs + 100 })])
      const [later] = await site.ask({ op: 'find', ids: ['later'], parts: [] })
      demand('CLOCK-1', later?.state === 'delayed', () => 'a job was due half an hour early')
    }
  }
  const mustNotLead = async (when: string): Promise<void> => {
    demand('CLOCK-1', !leadersOf(site).includes(wrongId), () => `broker ${wrongId} leads ${when}`)
    const side = offsetMs > 0 ? 'ahead of' : 'behind'
    const named = `the clock of broker ${wrongId} is 3600 s ${side} the others`
    const reasons = await clockReasons(site)
    const isNamed = reasons.length === 1 && reasons.join().startsWith(named)
    demand('CLOCK-1', isNamed, () => `health says "${reasons}" ${when}`)
  }
  await createTopic('before')
  await site.alter([add('later', { runAt: site.wallMs + hourMs / 2 })])
  if (restarts) cluster.crash(wrongId, 'process')
  cluster.node(wrongId).setWallOffset(offsetMs)
  if (restarts) cluster.start(wrongId)
  await site.until(() => cluster.isReady())
  await watchFor(noticeMs)
  await mustNotLead('after its clock went wrong')
  await createTopic('after')
  await site.settle(admin.electLeaders(preferred, { failures: 'return' }))
  await mustNotLead('after a new topic and an election')
  await restart(site, controllerId())
  await watchFor(15_000)
  await mustNotLead('under a new controller')
  return { site, wrongId }
}
