// A service of which one machine falls silent while every instance runs long jobs. Those of that
// machine start elsewhere within 15 s, and no others run twice (invariant JOB-93).

import { present } from '@klamm/base'
import { demand } from '../violation.ts'
import { CrashingService } from './crashing-jobs.ts'
import type { Instance } from './fleet.ts'

export interface Loss {
  readonly instances: number
  /** `cutOff`: it goes on running. `paused`: it is frozen, but only for 8 s. */
  readonly how: 'powerCut' | 'frozen' | 'cutOff' | 'paused'
  /** `both` makes the leader of the queue's partition the controller first. */
  readonly role: 'leader' | 'controller' | 'both' | 'none'
}

const failOverMs = 15_000

/** Resolves with the time until the last of the lost jobs ran again. Rejects with a Violation. */
export async function simulateLostMachine(
  seed: number,
  given: Partial<Loss> = {},
): Promise<number> {
  const instances = given.instances ?? (seed % 3 === 0 ? 4 : 3)
  const service = new CrashingService(seed, { instances, bystanders: 0, isOrdered: true })
  const { world, fleet, longRuns } = service
  const random = world.random('loss')
  const loss: Loss = {
    instances,
    how: random.pick(['powerCut', 'frozen', 'cutOff', 'paused'] as const),
    role: random.pick(['leader', 'controller', 'both', 'none'] as const),
    ...given,
  }
  const check = (holds: boolean, problem: string): void =>
    demand('JOB-93', holds, () => `${problem}: ${JSON.stringify({ loss, longRuns })}`)
  const queue = await service.form()
  await service.sleep(12_000)
  const { slot } = await victimOf(service, loss.role)
  const ids = Array.from({ length: 2 * instances }, (_, i) => `long-${i}`)
  await service.wait(
    queue.addBulk(ids.map(id => ({ name: 'long', data: 0, opts: { jobId: id, key: id } }))),
  )
  await service.until('all slots are taken', () => longRuns.length === ids.length)
  await service.sleep(random.below(12_000))
  // The other instances need free slots.
  for (const worker of service.workers.values()) worker.concurrency = 4
  const lostMs = world.scheduler.nowMs
  const { name } = fleet.node(slot)
  if (loss.how === 'frozen') fleet.node(slot).freeze(40_000)
  else if (loss.how === 'paused') fleet.node(slot).freeze(8_000)
  else {
    const others = fleet.brokerIds.filter(each => each !== slot).map(each => fleet.node(each).name)
    world.network.partition([[name], [...others, 'application']])
    if (loss.how === 'powerCut') fleet.crash(slot, 'power')
  }
  await service.sleep(45_000)
  let slowestMs = 0
  for (const id of ids) {
    const [first, second, third] = longRuns.filter(each => each.id === id)
    const isLost = first?.slot === slot && loss.how !== 'paused'
    check((isLost ? third : second) === undefined, `${id} has run again without a reason`)
    if (!isLost) continue
    const startMs = second?.startMs ?? Number.POSITIVE_INFINITY
    check(startMs - lostMs <= failOverMs, `${id} has not run elsewhere in time`)
    check(second?.attemptsMade === 0, `${id} has used an attempt`)
    const hasStopped = (first.endMs ?? Number.POSITIVE_INFINITY) <= startMs
    check(loss.how !== 'cutOff' || hasStopped, `${id} has run twice at once`)
    slowestMs = Math.max(slowestMs, startMs - lostMs)
  }
  return slowestMs
}

async function victimOf(service: CrashingService, role: Loss['role']): Promise<Instance> {
  const { fleet } = service
  const image = present(fleet.controller, 'a formed cluster has a controller').quorum.image
  const leaderId = image.topics.byName('orders')?.partitions[0]?.leader
  const controllerId = () => fleet.controller?.quorum.status.id.nodeId
  if (role === 'both' && controllerId() !== leaderId) {
    fleet.controller?.quorum.resign(leaderId)
    await service.until('the leader is the controller', () => controllerId() === leaderId)
    await service.sleep(2_000)
  }
  const victim = [...fleet.instances.values()].findLast(({ process }) => {
    const id = process?.broker?.quorum.status.id.nodeId
    if (role === 'none') return id !== leaderId && id !== controllerId()
    return id === (role === 'controller' ? controllerId() : leaderId)
  })
  return present(victim, 'an instance must have the role')
}
