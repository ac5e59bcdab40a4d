// A queue's settings and declared schedulers across processes, deploys and an operator's changes.

import { defineQueue } from '@klamm/client/queue'
import { expect, onTestFinished, test, vi } from 'vitest'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { DeclaredSettings } from '../../../packages/client/src/queue/setup/declared-settings.ts'
import { Operations } from '../../../packages/client/src/queue/store/operations.ts'
import { method } from '../mutations/patching.ts'
import {
  define,
  deploy,
  handlers,
  jobs,
  nightly,
  onSite,
  rate,
  refuseConfigs,
  setting,
  takeOffline,
} from './deploying.ts'
import { queueName } from './site.ts'

test(
  'an earlier process does not replace a setting, and a rollback does',
  onSite(async site => {
    const [old, plain] = [await site.start(), await site.start()]
    const { mail } = await deploy(site, rate(5))
    await define(old, rate(1_000)).getJobCounts()
    await plain.kafka.queue(queueName, { attempts: 2 })
    expect(await mail.getSettings()).toMatchObject({ ...rate(5), attempts: 2 })
    expect(old.lines.join()).toContain('the process app-3:1 has declared that')
    const { lines } = await deploy(site, rate(1_000))
    expect(await mail.getSettings()).toMatchObject(rate(1_000))
    expect(lines.join()).toMatch(/a setting of the queue was changed.*limiter.*:5,.*:1000,/)
  }),
)

test(
  'an override outlasts deploys and direct writes, until it is cleared',
  onSite(async site => {
    const { mail, kafka } = await deploy(site, { concurrency: 50, retention: '1s' })
    const write = (configs: Record<string, number>) =>
      kafka.admin().alterConfigs({ resources: [{ type: 'group', name: queueName, configs }] })
    await mail.overrideSettings({ concurrency: 2, retention: '1m' })
    await deploy(site, { concurrency: 60, retention: '2s' })
    await write({ 'klamm.concurrency': 50, 'klamm.attempts': 9 })
    expect(await mail.getSettings()).toMatchObject({
      concurrency: 2,
      retention: 60_000,
      attempts: 9,
    })
    expect(await setting(site, 'concurrency')).toMatchObject({ source: 'override', declared: 60 })
    expect(await mail.clearOverrides(['concurrency', 'retention', 'limiter'])).toEqual([
      'concurrency',
      'retention',
    ])
    expect(await mail.getSettings()).toMatchObject({ concurrency: 60, retention: 2_000 })
    await write({ 'klamm.concurrency': 50 })
    expect(await setting(site, 'concurrency')).toMatchObject({
      value: 50,
      source: 'stored',
      problem: expect.stringContaining('60 is not in effect'),
    })
  }),
)

test(
  'a deleted setting is reported and can be removed, but not one of another service',
  onSite(async site => {
    await deploy(site, { attempts: 2 })
    const { node } = await deploy(site, rate(5))
    node.crash()
    const { mail, lines } = await deploy(site, { concurrency: 3 })
    expect(lines.join()).toContain('--unset limiter')
    await site.sleep(16_000)
    const undeclared = (await mail.describeSettings()).filter(each => each.undeclared)
    expect(undeclared.map(({ name }) => name)).toEqual(['limiter'])
    await expect(mail.removeSettings(['concurrency'])).rejects.toThrow('its definition declares it')
    await mail.removeSettings(['limiter'])
    expect(await mail.getSettings()).toMatchObject({ limiter: false, attempts: 2, concurrency: 3 })
  }),
)

test(
  'after a rollback of ordered, jobs may have a priority or a group, and keys keep their order',
  onSite(async site => {
    const first = await deploy(site, { ordered: true })
    await expect(first.mail.removeSettings(['ordered'])).rejects.toThrow(/delete it there first$/)
    const { mail } = await deploy(site)
    await mail.add('send', undefined, { priority: 1 })
    await mail.add('send', undefined, { group: 'acme' })
    await mail.add('send', undefined, { key: 'k' })
    const groups: unknown[] = []
    await mail.worker({ ...handlers, send: job => void groups.push(job.group) })
    await site.sleep(1_000)
    expect(groups.sort()).toEqual(['acme', undefined, undefined])
    expect(await setting(site, 'ordered')).toMatchObject({ value: true, undeclared: true })
  }),
)

test(
  'a setting that cannot be applied stops only the jobs that would lose their order',
  onSite(async site => {
    await deploy(site, { partitions: 3, priorities: true })
    const { mail } = await deploy(site, {
      partitions: 2,
      priorities: false,
      ordered: true,
      concurrency: 2,
      attempts: 7,
    })
    await mail.add('send')
    await expect(mail.add('send', undefined, { key: 'k' })).rejects.toThrow('could not be applied')
    const problems = (await mail.describeSettings()).filter(each => each.problem)
    expect(problems.map(({ name }) => name)).toEqual([
      'ordered',
      'concurrency',
      'partitions',
      'priorities',
    ])
    expect(await mail.getSettings()).toMatchObject({ attempts: 7, partitions: 3 })
  }),
)

test(
  'a process that changes its own options is the latest, and repeating them writes nothing',
  onSite(async site => {
    const first = await deploy(site, { attempts: 2, schedulers: { nightly } })
    await first.kafka.queue(queueName)
    await deploy(site, { attempts: 2, concurrency: 9, schedulers: { nightly } })
    await define(first, { attempts: 3, schedulers: {} }).open()
    await first.kafka.queue(queueName, { concurrency: 4 })
    const record = () =>
      first.kafka.admin().describeConfigs({ resources: [{ type: 'group', name: queueName }] })
    const before = await record()
    await first.kafka.queue(queueName, { concurrency: 4 })
    await site.sleep(100_000)
    expect(before[0]?.configs.has('klamm.declared')).toBe(true)
    expect(await record()).toEqual(before)
    expect(await first.mail.getSettings()).toMatchObject({ attempts: 3, concurrency: 4 })
    expect(await first.mail.getJobSchedulers()).toEqual([])
  }),
)

test(
  'the values of an old build that restarts late last only while it runs',
  onSite(async site => {
    const { mail } = await deploy(site, { ...rate(5), schedulers: { nightly } })
    const { node } = await deploy(site, { ...rate(1_000), schedulers: {} })
    await site.sleep(100_000)
    expect(await mail.getSettings()).toMatchObject(rate(1_000))
    node.crash()
    await site.sleep(76_000)
    expect(await mail.getSettings()).toMatchObject(rate(5))
    expect(await mail.getJobSchedulers()).toMatchObject([{ id: 'nightly', declared: true }])
  }),
)

test(
  'without the option schedulers, only a worker removes them, after their build has ended',
  onSite(async site => {
    const { node, mail: old } = await deploy(site, { schedulers: { nightly } })
    await old.worker(handlers)
    const { mail } = await deploy(site)
    node.crash()
    await site.sleep(100_000)
    expect(await mail.getJobSchedulers()).toMatchObject([{ id: 'nightly', declared: true }])
    await mail.worker(handlers)
    await site.sleep(16_000)
    expect(await mail.getJobSchedulers()).toEqual([])
  }),
)

test.each([1, 8])(
  'a declared scheduler waits for an upserted one with its id (%i partitions)',
  partitions =>
    onSite(async site => {
      const old = await deploy(site, { partitions })
      await old.mail.upsertJobScheduler('nightly', { every: 7_000 }, { name: 'send' })
      const { mail } = await deploy(site, { schedulers: { nightly } })
      expect(await mail.getJobSchedulers()).toMatchObject([{ every: 7_000 }])
      expect((await setting(site, 'schedulers'))?.problem).toContain('upsertJobScheduler')
      expect([
        await mail.removeJobScheduler('nightly'),
        await mail.removeJobScheduler('nightly'),
      ]).toEqual([true, false])
      expect(await mail.getJobSchedulers()).toMatchObject([{ every: 10_000, declared: true }])
      expect(await setting(site, 'schedulers')).toBeUndefined()
      await mail.pauseJobScheduler('nightly')
      await old.mail.upsertJobScheduler('nightly', { every: 7_000 }, { name: 'send' })
      await site.sleep(16_000)
      expect(await mail.getJobSchedulers()).toMatchObject([{ every: 7_000, paused: true }])
    })(),
)

test(
  'an invalid scheduler is reported, and stops neither add nor the others',
  onSite(async site => {
    const data = { at: 5n }
    const { mail } = await deploy(site, {
      schedulers: {
        good: { job: 'digest', every: '1d', data },
        pattern: { job: 'send', pattern: 'often' },
        data: { job: 'digest', every: '1d', data: { at: -1n } },
      },
    })
    await mail.add('send')
    expect((await setting(site, 'schedulers'))?.problem).toMatch(/^data: .*; pattern: .*often/)
    expect(await mail.jobs.digest.getJob(`${await mail.runJobScheduler('good')}`)).toMatchObject({
      data,
    })
    expect(await mail.runJobScheduler('pattern')).toBeUndefined()
  }),
)

test.each([
  [[], 'schedulers must be an object'],
  [{ a: { job: 'sned', every: 1 } }, "has no job 'sned'"],
  [{ a: { job: 'send' } }, 'pattern must be'],
  [{ a: { ...nightly, cron: '' } }, 'cron is not an option of scheduler a'],
  [{ a: { ...nightly, options: { delay: 1 } } }, 'delay is not an option'],
])('defineQueue rejects the schedulers %j', (schedulers, message) => {
  expect(() => defineQueue(queueName, { jobs, schedulers: schedulers as never })).toThrow(message)
})

test(
  'builds with different partitions may create an ordered queue at the same time',
  onSite(async site => {
    const [first, second] = [await site.start(), await site.start()]
    const adding = define(first, { ordered: true, partitions: 3 }).add('send')
    // The first one stops between finding no queue and creating its main topic.
    while (
      !site.cluster.running[0]?.partitions.all.some(({ topicName }) => topicName === 'dlq.mail')
    )
      await site.sleep(0.1)
    first.node.freeze(2_000)
    await define(second, { ordered: true }).add('send')
    await adding
    expect(first.lines.join()).toContain('partitions could not be applied')
  }),
)

test.each([
  ['REQUEST_TIMED_OUT', 'not applied yet', 3],
  ['GROUP_AUTHORIZATION_FAILED', 'not authorized', 2],
] as const)('add works while the controller answers %s', (error, warning, attempts) =>
  onSite(async site => {
    await deploy(site, { attempts: 2 })
    const undo = refuseConfigs('group', error)
    const { mail, lines } = await deploy(site, { attempts: 3 })
    await mail.add('send')
    expect(lines.join()).toContain(warning)
    await site.sleep(40_000)
    undo()
    await site.sleep(20_000)
    expect(await mail.getSettings()).toMatchObject({ attempts })
  })(),
)

test.each(['online', 'offline'])(
  'each kafka.queue call applies its settings (partition 0 is %s)',
  state =>
    onSite(async site => {
      const admin = await site.start()
      for (let i = 0; i < 2; i++) {
        const { mail } = await deploy(site, { concurrency: 50 })
        const undo = state === 'offline' ? takeOffline(0) : undefined
        await (await admin.kafka.queue(queueName, { concurrency: 2 })).close()
        undo?.()
        await site.sleep(100_000)
        expect(await mail.getSettings()).toMatchObject({ concurrency: 2 })
      }
      await (await site.operator()).overrideSettings({ concurrency: 7 })
      await admin.kafka.queue(queueName, { concurrency: 3 })
      expect(await setting(site, 'concurrency')).toMatchObject({ value: 7, declared: 3 })
      expect(admin.lines.join()).toContain('an operator has overridden it')
    })(),
)

test.each([
  ['group', 'REQUEST_TIMED_OUT', { attempts: 3 }],
  ['group', 'GROUP_AUTHORIZATION_FAILED', { attempts: 3 }],
  ['topic', 'TOPIC_AUTHORIZATION_FAILED', { retention: 5_000 }],
] as const)('kafka.queue rejects only a change if the %s answers %s', (of, error, change) =>
  onSite(async site => {
    const { mail } = await deploy(site, { attempts: 2 })
    const [{ kafka, lines }, undo] = [await site.start(), refuseConfigs(of, error)]
    const unchanged = { attempts: 2, retention: 0 }
    await kafka.queue(queueName, unchanged)
    await expect(kafka.queue(queueName, change)).rejects.toThrow('altering configs')
    undo()
    await site.sleep(40_000)
    const { attempts, retention = 0 } = await mail.getSettings()
    expect({ attempts, retention }).toEqual(unchanged)
    expect(lines).toEqual([])
  })(),
)

test(
  'a retention that the topic refuses is not recorded, and stops no other setting',
  onSite(async site => {
    const { mail } = await deploy(site, { deadLetterRetention: '1h' })
    const undo = refuseConfigs('topic', 'TOPIC_AUTHORIZATION_FAILED')
    await expect(mail.overrideSettings({ deadLetterRetention: '1s' })).rejects.toThrow('dlq.mail')
    const { lines } = await deploy(site, { deadLetterRetention: '2s', attempts: 7 })
    expect(lines.join()).toContain('not authorized')
    expect(await setting(site, 'deadLetterRetention')).toMatchObject({
      source: 'code',
      declared: 3_600_000,
    })
    undo()
    await deploy(site, { deadLetterRetention: '1h' })
    expect(await mail.getSettings()).toMatchObject({ deadLetterRetention: 3_600_000, attempts: 7 })
  }),
)

test(
  'a retention needs no permission to change the group, and opening writes only its own',
  onSite(async site => {
    const { mail, kafka, lines } = await deploy(site)
    await mail.overrideSettings({ deadLetterRetention: 1_000 })
    const undo = refuseConfigs('group', 'GROUP_AUTHORIZATION_FAILED')
    await kafka.queue(queueName, { retention: 5_000 })
    await kafka.queue(queueName, { deadLetterRetention: 9_000, isOverride: true })
    expect(lines.join()).toContain('a lasting override needs')
    undo()
    await deploy(site, { deadLetterRetention: 9_000 })
    expect(await mail.getSettings()).toMatchObject({ retention: 5_000, deadLetterRetention: 9_000 })
  }),
)

test(
  'keys are rejected while a later build has turned the order off',
  onSite(async site => {
    const { mail } = await deploy(site, { ordered: true })
    const { node } = await deploy(site, { ordered: false })
    await site.sleep(16_000)
    await expect(mail.add('send', undefined, { key: 'k' })).rejects.toThrow('is not ordered')
    node.crash()
    await site.sleep(76_000)
    await mail.add('send', undefined, { key: 'k' })
  }),
)

test(
  "another service's worker leaves the schedulers of an idle API, and reports them",
  onSite(async site => {
    const { mail, lines } = await deploy(site)
    await mail.worker(handlers)
    const { node } = await deploy(site, { schedulers: { nightly } })
    node.crash()
    await site.sleep(120_000)
    expect(await mail.getJobSchedulers()).toMatchObject([{ id: 'nightly', undeclared: true }])
    expect(lines.join()).toContain('remove them with schedulers: {}')
  }),
)

test.each([1, 8])('a pause outlasts a removal without force (%i partitions)', partitions =>
  onSite(async site => {
    const { mail } = await deploy(site, { partitions })
    const upsert = () => mail.upsertJobScheduler('nightly', { every: 7_000 }, { name: 'send' })
    await upsert()
    await mail.pauseJobScheduler('nightly')
    for (const force of [false, true]) {
      await mail.removeJobScheduler('nightly', { force })
      await upsert()
      expect((await mail.getJobSchedulers()).map(({ paused }) => !paused)).toEqual([force])
    }
  })(),
)

test(
  'a lasting conflict costs few requests and no write, and its end is noticed at once',
  onSite(async site => {
    const old = await deploy(site, { partitions: 8 })
    await old.mail.upsertJobScheduler('nightly', { every: '1d' }, { name: 'send' })
    const { mail } = await deploy(site, { schedulers: { nightly } })
    using run = vi.spyOn(Operations.prototype, 'run')
    using write = vi.spyOn(Rows.prototype, 'write')
    await site.sleep(150_000)
    expect(run).toHaveBeenCalledTimes(4)
    expect(write.mock.calls.filter(([key]) => key === kinds.declaration)).toEqual([])
    await old.mail.removeJobScheduler('nightly')
    await site.sleep(16_000)
    expect(await mail.getJobSchedulers()).toMatchObject([{ declared: true }])
  }),
)

test.each([0, 1])('a restart hardly waits for the offline partition %i', partition =>
  onSite(async site => {
    const options = { partitions: 2, schedulers: { nightly } }
    await deploy(site, options)
    takeOffline(partition)
    const mail = define(await site.start(), options)
    const startMs = site.world.scheduler.nowMs
    await mail.open()
    expect(site.world.scheduler.nowMs - startMs).toBeLessThan(2_500)
  })(),
)

test(
  'a build that starts while an earlier process decides does not count as ended',
  onSite(async site => {
    await deploy(site, rate(1_000))
    await site.sleep(70_000)
    const undo = method(DeclaredSettings.prototype, 'apply', original => {
      return async function (round) {
        undo()
        await deploy(site, rate(5))
        await original.call(this, round)
      }
    })
    onTestFinished(undo)
    const { mail } = await deploy(site, rate(1_000))
    await site.sleep(3_000)
    expect(await mail.getSettings()).toMatchObject(rate(5))
  }),
)

test(
  'a manual run does not let the next tick overlap an unfinished one',
  onSite(async site => {
    const { mail } = await deploy(site, {
      schedulers: { nightly: { ...nightly, overlap: 'skip' } },
    })
    await site.sleep(11_000)
    await mail.cancel(`${await mail.runJobScheduler('nightly')}`)
    await site.sleep(21_000)
    expect(await mail.getJobCounts()).toMatchObject({ waiting: 1 })
  }),
)

test(
  'a queue with keyed jobs grows only if ordered: false applies',
  onSite(async site => {
    const [old, options] = [await site.start(), { ordered: false, partitions: 3 }]
    const { mail } = await deploy(site, { ordered: true })
    await mail.add('send', undefined, { key: 'k' })
    await define(old, options).add('send')
    expect(await mail.getSettings()).toMatchObject({ ordered: true, partitions: 1 })
    expect(old.lines.join()).toContain('partitions could not be applied')
    expect(await (await deploy(site, options)).mail.getSettings()).toMatchObject(options)
  }),
)

test(
  'a definition starts no worker that would exceed its concurrency, but still adds jobs',
  onSite(async site => {
    await deploy(site, { concurrency: 2, partitions: 2 })
    const grown = { concurrency: 4, partitions: 4 }
    expect(await (await deploy(site, grown)).mail.getSettings()).toMatchObject(grown)
    const { mail } = await deploy(site, { concurrency: 2, attempts: 7 })
    const job = await mail.add('send')
    expect(await mail.getSettings()).toMatchObject({ ...grown, attempts: 7 })
    await expect(mail.worker(handlers)).rejects.toThrow(
      /concurrency of 2 cannot be divided among 4 partitions.*klamm queue alter --concurrency/,
    )
    await (await site.operator()).overrideSettings({ concurrency: 4 })
    await (await deploy(site, { concurrency: 2 })).mail.worker(handlers)
    await job.waitUntilFinished()
  }),
)
