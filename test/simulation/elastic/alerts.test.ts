// What an operator learns of a service's lasting problems: from alerts, the log and readiness.

import { expect, test, vi } from 'vitest'
import { hasPromtool, ScrapedService } from './scraped-service.ts'

vi.setConfig({ testTimeout: 300_000 })

const withPromtool = test.skipIf(!hasPromtool)

async function working(): Promise<ScrapedService> {
  const service = new ScrapedService(3)
  const queue = await service.wait(service.kafka.queue('mail'))
  queue.worker(async () => {}).on('error', () => {})
  await service.wait(queue.upsertJobScheduler('tick', { every: 10_000 }))
  return service
}

withPromtool('rolling deploys fire no alert, with the same disks or new ones', async () => {
  const service = await working()
  const { fleet } = service
  for (const slot of [1, 2, 3]) {
    await service.wait(fleet.stop(slot, 10_000))
    await service.run(60)
    fleet.start(slot)
    await service.run(15)
    expect(service.whyUnready(slot)).toBe('')
  }
  for (const slot of [1, 2, 3]) {
    fleet.add()
    await service.run(30)
    await service.wait(fleet.stop(slot, 10_000))
    fleet.remove(slot, 'power')
  }
  await service.run(420)
  expect(['broker_down', 'no_broker'].filter(code => !service.hasScraped(code))).toEqual([])
  service.expectAlerts()
})

withPromtool(
  'a cluster that shrinks to one voter alerts, and so does the loss of that',
  async () => {
    const service = await working()
    const { fleet } = service
    fleet.remove(3, 'power')
    await service.run(480)
    expect(fleet.controller?.quorum.status.configuration.voters).toHaveLength(1)
    const shrunk = ['KlammDegraded', 'instances_missing'] as const
    service.expectAlerts(shrunk)
    fleet.crash(service.state(1).report?.isActiveController ? 1 : 2, 'process')
    await service.run(120)
    service.expectAlerts(shrunk, ['KlammUnavailable', 'no_controller'], ['KafkaNoController'])
  },
)

withPromtool(
  'delayed jobs that fill the disk alert before writes stop, and again then',
  async () => {
    const service = new ScrapedService(1, { 'log.dir.max.bytes': '100000000' })
    const queue = await service.wait(service.kafka.queue('reminders'))
    const other = await service.wait(service.kafka.queue('mail'))
    const job = { name: 'remind', data: 'x'.repeat(50_000), opts: { delay: 86_400_000 } }
    const fillUntil = async (code: string): Promise<void> => {
      for (let i = 0; i < 100 && !service.hasScraped(code); i++) {
        void Promise.allSettled([queue.addBulk(Array(30).fill(job))])
        await service.run(15)
      }
    }
    await fillUntil('disk_filling')
    service.expectAlerts(['KlammDiskFilling', 'disk_filling'])
    await service.run(315)
    await service.wait(other.add('send', 0, job.opts))
    expect(service.hasScraped('disk_full')).toBe(false)
    await fillUntil('disk_full')
    await service.run(75)
    expect(service.state(1).report?.disk.freeBytes).toBeGreaterThan(25_000_000)
    service.expectAlerts(
      ['KlammDiskFilling', 'disk_filling'],
      ['KlammNeedsAttention', 'disk_filling'],
      ['KlammUnavailable', 'disk_full'],
    )
  },
)

test('a hanging handler and a queue without a worker are logged once, and alert', async () => {
  const service = new ScrapedService(1)
  const withJob = async (name: string) => {
    const queue = await service.wait(service.kafka.queue(name))
    await service.wait(queue.add('job', 0))
    return queue
  }
  const late = await withJob('late')
  late.worker(async () => {})
  const hanging = await withJob('hanging')
  hanging.worker(() => new Promise(() => {}))
  await withJob('forgotten')
  await service.run(660)
  expect(service.warnings.filter(line => line.includes('queue'))).toEqual([
    expect.stringMatching(/has jobs and no worker.*forgotten/),
    expect.stringMatching(/may hang.*hanging/),
  ])
  if (!hasPromtool) return
  service.expectAlerts(
    ['KlammNeedsAttention', 'queue_no_workers'],
    ['KlammNeedsAttention', 'queue_hanging'],
    ['KlammQueueStuck'],
    ['KlammQueueJobsHanging'],
  )
})

test.each(['deleting the topic', 'starting the broker', 'waiting'])(
  'a replacement names the partition whose only replica is down, and is ready after %s',
  async remedy => {
    const service = await working()
    const { fleet } = service
    const admin = service.kafka.admin()
    const topics = [{ topic: 'scratch', numPartitions: 3, replicationFactor: 1 }]
    await service.wait(admin.createTopics({ topics }))
    const { brokerId } = service.state(3)
    fleet.crash(3, 'power')
    fleet.add()
    await service.run(45)
    expect(service.whyUnready(4)).toMatch(
      new RegExp(`^scratch-. cannot be copied: only broker ${brokerId} .*delete the topic scratch`),
    )
    if (remedy === 'waiting') await service.run(270)
    else if (remedy === 'starting the broker') fleet.start(3)
    else await service.wait(admin.deleteTopics({ topics: ['scratch'] }))
    await service.run(15)
    expect(service.whyUnready(4)).toBe('')
  },
)
