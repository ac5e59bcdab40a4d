// Creating, changing, listing and deleting queues, and the errors for invalid options.

import { expect, test } from 'vitest'
import { expectCounts, inWorld, onStore } from '../world.ts'

test(
  'concurrent calls that create a queue all succeed, and an omitted option resets nothing',
  onStore(async (kafka, world) => {
    const settings = {
      attempts: 7,
      backoff: { type: 'fixed', delay: 300, jitter: 0 },
      limiter: { max: 50, duration: 2_000 },
      priorities: true,
      partitions: 2,
      deadLetterRetention: 60_000,
    } as const
    const opening = Array.from({ length: 8 }, async (_, i) => {
      await world.clock.sleep(3 * i)
      return await world.client().queue('mail', i === 3 ? settings : {})
    })
    await Promise.all(opening)
    await world.clock.sleep(1_000)
    const queue = await kafka.queue('mail')
    expect(await queue.getSettings()).toEqual({ ...settings, ordered: false, replicationFactor: 3 })

    await kafka.queue('mail', { attempts: 2, limiter: false, backoff: false })
    await world.clock.sleep(1_000)
    expect(await queue.getSettings()).toMatchObject({
      attempts: 2,
      limiter: false,
      backoff: false,
      partitions: 2,
    })
    await expect(kafka.queue('mail', { partitions: 1 })).rejects.toThrow(
      'has 2 partitions and cannot shrink to 1',
    )
    await expect(kafka.queue('mail', { ordered: true })).rejects.toThrow(
      "both 'ordered' and 'priorities'",
    )
    await expect(kafka.queue('mail', { priorities: false })).rejects.toThrow('cannot be turned off')
  }, 3),
)

test(
  'a queue is listed until it is deleted, and starts empty when it is created again',
  onStore(async (kafka, world) => {
    await expect(kafka.queue('mail', { create: false })).rejects.toMatchObject({
      code: 'UNKNOWN_TOPIC_OR_PARTITION',
      message: 'queue mail does not exist',
    })
    const queue = await kafka.queue('mail', { attempts: 2, priorities: true })
    await queue.add('a', 1, { delay: 60_000 })
    expect(await kafka.listQueues()).toEqual(['mail'])

    const other = await kafka.queue('mail', { create: false })
    const worker = other.worker(() => {})
    await worker.waitUntilReady()
    await expect(queue.delete()).rejects.toThrow('workers are connected')
    await other.close()
    await queue.add('b', 2)
    await queue.delete()
    expect(await kafka.admin().listTopics()).toEqual([])
    await expect(queue.add('c', 3)).rejects.toMatchObject({ code: 'ERR_CLOSED' })

    const again = await kafka.queue('mail')
    await expectCounts(world, again, {})
    expect(await again.getSettings()).toEqual({
      attempts: 5,
      backoff: { type: 'exponential', delay: 1_000, maxDelay: 3_600_000, jitter: 0.2 },
      limiter: false,
      ordered: false,
      priorities: false,
      partitions: 1,
      replicationFactor: 1,
    })
  }),
)

test(
  'rejects a queue name that a topic or consumer group uses, and creates nothing',
  onStore(async kafka => {
    const admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic: 'orders' }, { topic: 'alerts.high' }] })
    await admin.setOffsets({
      groupId: 'billing',
      topic: 'orders',
      partitions: [{ partition: 0, offset: 0 }],
    })
    await expect(kafka.queue('orders')).rejects.toThrow(
      'the topic orders exists and does not belong to a queue',
    )
    await expect(kafka.queue('orders', { create: false })).rejects.toThrow(
      'does not belong to a queue',
    )
    await expect(kafka.queue('alerts')).rejects.toThrow('the topic alerts.high exists')
    await expect(kafka.queue('billing')).rejects.toThrow('belongs to a consumer group')
    expect(await admin.listTopics()).toEqual(['alerts.high', 'orders'])
  }),
)

test(
  'an invalid or misplaced option gets an error that says what to do',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    const any = (value: unknown) => value as never
    const add = (options: unknown) => () => queue.add('a', 1, any(options))
    const open = (options: unknown) => () => kafka.queue('mail', any(options))
    const cases: [() => unknown, string][] = [
      [
        () => kafka.queue('a\nb'),
        'the name of a queue must be 1 to 200 characters, without control characters',
      ],
      [() => kafka.queue('mail.later'), "'.later' is reserved for the internal topics"],
      [open({ defaultJobOptions: {} }), 'set attempts and backoff directly'],
      [open({ timeout: 2 }), 'queue.worker(handler, { timeout })'],
      [open({ attempts: 0 }), 'attempts must be an integer from 1 to 1000, got 0'],
      [
        open({ backoff: 1_000 }),
        "backoff must be { type: 'fixed' | 'exponential', delay } or false, got 1000",
      ],
      [open({ limiter: { max: 1 } }), 'limiter.duration must be an integer'],
      [open({ create: false, attempts: 2 }), 'attempts must not be set with create: false'],
      [
        add({ limiter: false }),
        'limiter is not an option of a job; set it for the queue: kafka.queue(name, { limiter })',
      ],
      [add({ dealy: 3 }), 'did you mean delay?'],
      [add({ delay: -1 }), 'delay must be a number of ms'],
      [
        add({ runAt: 'soon' }),
        "runAt must be a Date or ms since the epoch, before the year 10000, got 'soon'",
      ],
      [add({ priority: 'top' }), "priority must be 'high' or 'normal' or 'low', got 'top'"],
      [add({ key: 'k' }), "requires kafka.queue('mail', { ordered: true })"],
      [add({ dedupFor: 1 }), 'dedupFor requires a jobId'],
      [add({ transaction: {} }), 'transaction must be the tx object'],
      [() => queue.add(any({ to: 'a' }), 1), 'the name of a job must be a string'],
      [() => queue.add('a', 1n), 'the data of job a cannot be serialized'],
      [() => queue.add('a', 'x'.repeat(1_000_000)), 'is 1000002 bytes, but the limit is 1000000'],
      [
        () => queue.addBulk([{ name: 'a', data: 1 }, any({ name: 'b', delay: 1 })]),
        "must be set in the job's opts object",
      ],
      [() => queue.worker(() => {}, any({ limiter: {} })), 'kafka.queue(name, { limiter })'],
      [() => queue.worker(() => {}, { concurrency: 0 }), 'concurrency must be an integer from 1'],
      [() => queue.worker('./job.js'), "new URL('./job.js', import.meta.url), got './job.js'"],
      [() => queue.upsertJobScheduler('s', { pattern: 'often' }), 'often'],
      [() => queue.upsertJobScheduler('s', { pattern: '* * * * *', tz: 'Mars/Base' }), 'Mars/Base'],
      [
        () => queue.deadLetters.redrive(any({})),
        'select dead letters with { ids: [...] } or { all: true }',
      ],
    ]
    for (const [call, message] of cases)
      await expect((async () => call())()).rejects.toThrow(message)
    await expectCounts(world, queue, {})
    expect(await queue.getJobSchedulers()).toEqual([])
  }),
)

test(
  'S11: a queue can have any reasonable name, also one whose topic would collide',
  onStore(async (kafka, world) => {
    const names = ['email:send', 'größe', 'mail.send', 'mail_send', 'sync users']
    for (const name of names) {
      const queue = await kafka.queue<number, string>(name, { attempts: 2 })
      queue.worker(() => name)
    }
    const topics: string[] = []
    for (const name of names) {
      const queue = await world.client().queue(name, { create: false })
      expect(await (await queue.add('a', 1)).waitUntilFinished()).toBe(name)
      expect(await queue.getSettings()).toMatchObject({ attempts: 2 })
      topics.push(queue.topic)
    }
    expect(topics.slice(0, 4)).toEqual([
      '_email-3asend',
      '_gr-c3-b6-c3-9fe',
      'mail.send',
      '_mail-5fsend',
    ])
    expect(await kafka.listQueues()).toEqual(names)
    await (await kafka.queue('a/b')).delete()
    expect(await kafka.listQueues()).toEqual(names)
  }),
)

test(
  'a job store checks its own options, and Apache Kafka refuses them',
  inWorld(async (kafka, world, isStore) => {
    const queue = await kafka.queue('mail')
    const any = (value: unknown) => value as never
    const add = (options: unknown) => () => queue.add('a', 1, any(options))
    const open = (options: unknown) => () => kafka.queue('mail', any(options))
    type Case = [() => unknown, string]
    const ofKafka: Case[] = [
      add({ priority: 'high' }),
      add({ db: { query: () => {} } }),
      ...[{ delay: 1 }, { jobId: 'j' }, { key: 'k' }].map(add),
      () => queue.deadLetters.redrive({ all: true }),
      () => queue.upgrade(),
      open({ concurrency: 2 }),
      open({ history: { count: 1 } }),
      ...[{ attempts: 3 }, { priority: 1 }, { group: 'g' }, { timeout: 1 }].map(add),
      add({ jobId: 'j', dedupFor: 'finished' }),
      () => queue.upsertJobScheduler('s', { every: 10 }),
      () => queue.getJob('j'),
      () => queue.pause(),
      () => queue.batchWorker(() => {}, { size: 2 }),
      () => kafka.addFlow([{ ref: 'a', queue: 'mail' }]),
    ].map(call => [call, 'needs a Klamm cluster'])
    const ofStore: Case[] = [
      [open({ concurrency: 0 }), 'concurrency must be an integer from 1'],
      [open({ groups: { limiter: { max: 1 } } }), 'groups.limiter.duration must be an integer'],
      [open({ history: { jobs: 1 } }), 'the options are age, count, bytes'],
      [add({ priority: 0.5 }), 'priority must be an integer from -2097152 to 2097152'],
      [add({ attempts: 1_001 }), 'attempts must be an integer from 1 to 1000'],
      [add({ group: 'g'.repeat(257) }), 'group must be a string of 1 to 256 characters'],
      [add({ jobId: 'j', dedupFor: 'ever' }), "dedupFor must be 'finished'"],
      [() => kafka.queue('ö'.repeat(40)), 'is too long: each byte other than a letter or digit'],
      [() => queue.upsertJobScheduler('s', { every: 1_000, tz: 'UTC' }), 'must not be combined'],
      [() => queue.getJobs(any({ state: 'failed' })), "state must be 'waiting' or 'active'"],
      [() => queue.getJobs({ cursor: 'next' }), 'cursor must be that of an earlier page'],
      [() => queue.drain(any({ states: ['active'] })), "a state to drain must be 'blocked'"],
      [() => queue.update('j', any({ group: 'g' })), 'group is not an option of update'],
      [() => queue.setGroup('g', { concurrency: 0 }), 'concurrency must be an integer from 1'],
      [() => queue.batchWorker(() => {}, any({})), 'size must be an integer from 1 to 10000'],
    ]
    for (const [call, message] of isStore ? ofStore : ofKafka)
      await expect((async () => call())()).rejects.toThrow(message)
    await expectCounts(world, queue, {})
  }),
)
