// A job that kills its instance, in virtual time.

import { expect, test } from 'vitest'
import { CrashingService, simulateCrashingJob, simulateRestarts } from './crashing-jobs.ts'

const plain = {
  instances: 3,
  keepsDisks: false,
  replaceAfterMs: 20_000,
  throwsFirst: false,
  bystanders: 0,
  isOrdered: false,
  losesAddress: false,
  exits: false,
}
const unreplaced = { ...plain, replaceAfterMs: 3_600_000 }

test.each([
  ['on disks that do not last', { bystanders: 5, isOrdered: true }],
  ['in containers whose disks and addresses vanish', { losesAddress: true, bystanders: 5 }],
  ['in containers that keep their disks', { losesAddress: true, keepsDisks: true }],
  ['and its address after it has thrown', { losesAddress: true, throwsFirst: true }],
  ['after its handler has thrown', { throwsFirst: true }],
  ['by an exit', { exits: true }],
  ['by an exit after its handler has thrown', { exits: true, throwsFirst: true }],
  ['on a lone instance', { instances: 1, keepsDisks: true, replaceAfterMs: 1_000 }],
])('a job that kills its process %s ends as a dead letter', async (_, given) => {
  expect(await simulateCrashingJob(1, { ...plain, ...given })).toBeUndefined()
})

test.each([32086657098080, 94950099817456])(
  'a job that throws and then kills its process is the only dead letter (seed %i)',
  async seed => {
    expect(await simulateCrashingJob(seed, { exits: false })).toBeUndefined()
  },
)

test('held jobs are shown, hold up no others, and run when they are promoted', async () => {
  const service = new CrashingService(2, { ...unreplaced, bystanders: 450 })
  const queue = await service.start()
  await service.sleep(40_000)
  const { stuck, counts } = await service.wait(queue.getSummary())
  expect(counts.delayed).toBeGreaterThan(400)
  expect(stuck).toEqual({ reason: 'quorum', jobs: counts.delayed })
  expect(await service.wait(queue.getJob('killer'))).toMatchObject({
    state: 'delayed',
    heldBy: 'quorum',
    attemptsMade: 1,
  })
  await service.wait(queue.add('later', 0).then(job => job.waitUntilFinished()))
  const { jobs } = await service.wait(queue.getJobs({ state: 'delayed', name: 'slow' }))
  await service.wait(queue.promote(jobs[0]!.id))
  await service.wait(queue.waitUntilFinished(jobs[0]!.id))
  await service.wait(queue.cancel('killer'))
  expect((await service.wait(queue.getSummary())).stuck?.jobs).toBe(counts.delayed - 2)
  expect(service.kills).toBe(1)
})

test.each([
  [0, 2],
  [45_000, 1],
])('a job is held for at most the configured %i ms', async (ms, earlyKills) => {
  const config = { 'klamm.interrupted.job.hold.ms': `${ms}` }
  const service = new CrashingService(3, { ...unreplaced, config })
  await service.start()
  await service.sleep(40_000)
  expect(service.kills).toBe(earlyKills)
  await service.until('the job runs again', () => service.kills === 2, 45_000)
})

test.each([
  ['before', 0],
  ['after', 12_000],
  ['long after', 35_000],
])('a failed job runs if its worker closes %s its retry is due', async (_, drainMs) => {
  for (const seed of [5, 6, 7]) {
    const service = new CrashingService(seed, unreplaced)
    const queue = await service.form()
    await service.wait(queue.add('flaky', 0, { backoff: { type: 'fixed', delay: 10_000 } }))
    await service.until('it fails', () => service.failedSlot !== undefined)
    const slot = service.failedSlot!
    if (drainMs > 0) service.fleet.instances.get(slot)!.process!.broker!.announceStop('alone')
    // A worker that finishes its jobs takes no others.
    service.workers.get(slot)!.pause()
    await service.sleep(500 + drainMs)
    expect(service.completed).toEqual([])
    await service.wait(service.workers.get(slot)!.close())
    await service.wait(service.fleet.stop(slot, 5_000))
    await service.sleep(15_000)
    expect(service.completed).toEqual(['flaky'])
  }
})

test('the later jobs of a scheduler do not kill a second instance', async () => {
  const service = new CrashingService(4, plain)
  const queue = await service.form()
  await service.wait(queue.upsertJobScheduler('often', { every: 2_000 }, { name: 'killer' }))
  await service.sleep(85_000)
  expect(service.kills).toBeGreaterThan(2)
  expect(service.lostQuorums).toBe(0)
})

test.each([1, 3])(
  'of %i instances, a restarted one does not keep the lock of its job',
  async count => {
    await simulateRestarts(1, count)
  },
)
