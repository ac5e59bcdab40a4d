// Provokes the diagnoses of Explain that depend on time, with a real broker and real clients in
// virtual time. All scenarios run side by side in one cluster, each with a topic and a group of its
// own name, so each also shows that the others' problems do not appear in its diagnosis.

import { describe } from 'vitest'
import { failOn, inEach, records, settleMs, useScenarios } from './explain-scenes.ts'

const scenario = useScenarios()

describe('no false alarm', () => {
  for (const groupProtocol of ['classic', 'consumer'] as const) {
    const title = `a ${groupProtocol} group that keeps up is healthy, although it commits only every 5 s`
    scenario(title, `steady-${groupProtocol}`, ['ok healthy', '2 members'], async s => {
      await s.topic(3)
      s.produceEachSecond(() => inEach(3, 15))
      s.consume(undefined, { groupProtocol })
      s.consume(undefined, { groupProtocol })
      return s.explain('group', 20_000)
    })

    scenario(
      `a ${groupProtocol} group that is scaled up is not in a loop`,
      `scaled-${groupProtocol}`,
      ['ok healthy'],
      async s => {
        await s.topic(4)
        s.consume(undefined, { groupProtocol })
        const explained = s.explain('group')
        await s.sleep(settleMs)
        for (let i = 0; i < 3; i++) {
          await s.sleep(1_500)
          s.consume(undefined, { groupProtocol })
        }
        return explained
      },
    )
  }

  scenario('a topic with short transactions is healthy', 'short', ['ok healthy'], async s => {
    await s.topic(2)
    const producer = s.kafka.producer({ transactionalId: s.name })
    s.every(900, () =>
      producer.transaction(async transaction => {
        await transaction.send({ topic: s.name, messages: inEach(2, 20) })
        await s.sleep(900)
      }),
    )
    return s.explain('topic')
  })

  scenario(
    'one large batch does not make a partition hot',
    'burst',
    ['ok healthy', '500 records'],
    async s => {
      await s.topic(3)
      const explained = s.explain('topic')
      await s.sleep(settleMs + 2_000)
      await s.kafka.producer().send({ topic: s.name, messages: records(500, { key: 'a' }) })
      return explained
    },
  )

  scenario(
    'a transaction marker after the committed offset is no stuck record',
    'marker',
    ['ok healthy', 'lag of 1'],
    async s => {
      await s.topic(1)
      const producer = s.kafka.producer({ transactionalId: s.name })
      await producer.transaction(tx => tx.send({ topic: s.name, messages: records(2) }))
      await s.kafka
        .admin()
        .setOffsets({ groupId: s.name, topic: s.name, partitions: [{ partition: 0, offset: 2 }] })
      s.consume(undefined, { autoCommit: false })
      return s.explain('group')
    },
  )

  scenario(
    'an open transaction does not concern a read_uncommitted group',
    'dirty',
    ['ok healthy'],
    async s => {
      await s.topic(1)
      await s.openTransaction()
      s.consume(undefined, { isolationLevel: 'read_uncommitted' })
      return s.explain('group')
    },
  )

  scenario(
    'a consumer that assigns its own partitions needs no membership',
    'manual',
    ['ok healthy'],
    async s => {
      await s.topic(1)
      s.produceEachSecond(() => records(5))
      s.consume(undefined, { partitions: 'all' })
      return s.explain('group')
    },
  )

  scenario(
    'a group that works off a backlog is catching up',
    'backlog',
    ['ok catching_up', 'is catching up'],
    async s => {
      await s.topic(1, records(300))
      s.consume(() => s.sleep(200))
      return s.explain('group')
    },
  )

  scenario(
    'a queue whose workers keep up is healthy',
    'mail',
    ['ok healthy', '1 worker'],
    async s => {
      const queue = await s.queueOnKafka()
      queue.worker(() => s.sleep(300), { concurrency: 5 })
      s.every(1_000, () => queue.add('job', {}))
      return s.explain('queue')
    },
  )

  scenario(
    'a long record of a share group with no other waiting is healthy',
    'long',
    ['ok healthy', 'lag of 1'],
    async s => {
      await s.topic(1)
      const consumer = s.kafka.shareConsumer({ groupId: s.name, topics: [s.name] })
      void consumer.run({ eachMessage: () => s.sleep(200_000) })
      await s.sleep(8_000)
      await s.kafka.producer().send({ topic: s.name, messages: records(1) })
      return s.explain('group')
    },
  )
})

describe('a consumer group', () => {
  scenario('has no members', 'gone', ['problem no_members', '7 records to process'], async s => {
    await s.topic(1, records(10))
    await s.kafka
      .admin()
      .setOffsets({ groupId: s.name, topic: s.name, partitions: [{ partition: 0, offset: 3 }] })
    return s.explain('group')
  })

  for (const groupProtocol of ['classic', 'consumer'] as const) {
    const name = `loop-${groupProtocol}`
    scenario(
      `keeps rebalancing with the ${groupProtocol} protocol`,
      name,
      ['problem rebalance_loop', `left the group: client ${name}`],
      async s => {
        await s.topic(2)
        s.consume(undefined, {
          groupProtocol,
          heartbeatIntervalMs: groupProtocol === 'classic' ? 500 : undefined,
        })
        s.every(3_000, async () => {
          const consumer = s.consume(undefined, { groupProtocol })
          await s.sleep(1_800)
          await consumer.close()
        })
        return s.explain('group')
      },
    )
  }

  scenario(
    'does not get past a record',
    'poison',
    ['problem failing_record', 'offset 2 of poison-1', '--partition 1 --offset 2'],
    async s => {
      await s.topic(2, [...records(2, { partition: 1 }), { partition: 1, value: 'bad' }])
      s.produceEachSecond(() => inEach(2, 1))
      s.consume(failOn('bad'))
      return s.explain('group')
    },
  )

  scenario(
    'commits nothing while an old record waits',
    'hung',
    ['problem stalled', 'stayed at 1', '5 min old'],
    async s => {
      const timestamp = s.kafka.core().env.clock.wallMs() - 280_000
      await s.topic(1, [{ value: 'ok' }, { value: 'bad', timestamp }])
      s.consume(failOn('bad'))
      return s.explain('group')
    },
  )

  scenario(
    'is slower than its producers',
    'slow',
    ['problem falling_behind', 'more consumers would be idle'],
    async s => {
      await s.topic(1)
      s.produceEachSecond(() => records(10))
      s.consume(() => s.sleep(500))
      return s.explain('group')
    },
  )

  scenario(
    'is behind in a hot partition',
    'skew',
    ['problem hot_partition, problem falling_behind', '"tenant-7"', 'is behind in this partition'],
    async s => {
      await s.topic(3)
      s.produceEachSecond(() => [...records(20, { key: 'tenant-7' }), ...inEach(3, 1)])
      s.consume(() => s.sleep(250))
      return s.explain('group')
    },
  )
})

describe('a consumer group that is blocked', () => {
  scenario(
    'waits for an open transaction',
    'held',
    ['problem open_transaction', 'stayed at 4', `txn abort 'held'\\''s' --yes`],
    async s => {
      await s.topic(1, records(4))
      await s.openTransaction()
      s.consume(undefined, { isolationLevel: 'read_committed' })
      return s.explain('group')
    },
  )

  scenario(
    'is throttled by a quota',
    'throttled',
    ['problem quota', 'client id throttled', '2,000 bytes per second'],
    async s => {
      await s.topic(1)
      await s.kafka.admin().alterQuotas({
        quotas: [{ entity: { clientId: s.name }, limits: { consumer_byte_rate: 2_000 } }],
      })
      s.produceEachSecond(() => records(10, { value: 'x'.repeat(1_000) }))
      s.consume(undefined, { maxBytesPerPartition: 10_000 })
      return s.explain('group', 20_000)
    },
  )

  scenario(
    'has offsets below the log start',
    'late',
    ['problem offset_out_of_range, problem no_members', 'up to 6 records', 'starts at 8'],
    async s => {
      await s.topic(1, records(10))
      const admin = s.kafka.admin()
      await admin.setOffsets({
        groupId: s.name,
        topic: s.name,
        partitions: [{ partition: 0, offset: 2 }],
      })
      await admin.deleteTopicRecords({ topic: s.name, partitions: [{ partition: 0, offset: 8 }] })
      return s.explain('group')
    },
  )

  scenario(
    'has offsets beyond the end of the log',
    'ahead',
    ['problem offset_out_of_range', 'beyond the end'],
    async s => {
      await s.topic(1, records(3))
      await s.kafka
        .admin()
        .setOffsets({ groupId: s.name, topic: s.name, partitions: [{ partition: 0, offset: 50 }] })
      s.consume(undefined, { autoCommit: false })
      return s.explain('group')
    },
  )

  scenario(
    'waits for a busy member to finish a rebalance',
    'waiting',
    ['warning rebalancing', 'Reconciling'],
    async s => {
      await s.topic(2, inEach(2, 1))
      s.consume(() => s.sleep(200_000), { groupProtocol: 'consumer' })
      await s.sleep(8_000)
      s.consume(undefined, { groupProtocol: 'consumer' })
      return s.explain('group', 8_000)
    },
  )

  scenario(
    'has lag in a topic that it no longer reads',
    'moved',
    ['warning no_members', '1 partition of moved-from'],
    async s => {
      await s.topic(1)
      const topic = 'moved-from'
      await s.kafka.producer().send({ topic, messages: records(5, { partition: 0 }) })
      await s.kafka
        .admin()
        .setOffsets({ groupId: s.name, topic, partitions: [{ partition: 0, offset: 1 }] })
      s.consume()
      return s.explain('group')
    },
  )
})

describe('a share group', () => {
  const share = async (s: Parameters<Parameters<typeof scenario>[3]>[0], configs = {}) => {
    await s.topic(1, records(3))
    const own = { 'share.auto.offset.reset': 'earliest', ...configs }
    await s.kafka
      .admin()
      .alterConfigs({ resources: [{ type: 'group', name: s.name, configs: own }] })
    return s.kafka.shareConsumer({ groupId: s.name, topics: [s.name] })
  }

  scenario(
    'has a record that is retried again and again',
    'retried',
    ['problem failing_record', 'record at offset 0', /The last error, .* ago: .*cannot parse/],
    async s => {
      const backoff = { 'klamm.backoff.type': 'fixed', 'klamm.backoff.ms': 2_000 }
      const consumer = await share(s, { 'klamm.attempts': 100, ...backoff })
      void consumer.run({ eachMessage: () => Promise.reject(new Error('cannot parse')) })
      return s.explain('group')
    },
  )

  scenario('has a paused member', 'idling', ['problem stalled', 'acquire any records'], async s => {
    const consumer = await share(s)
    consumer.pause()
    void consumer.run({ eachMessage: async () => {} })
    return s.explain('group')
  })

  scenario('has a member that hangs', 'hanging', ['warning stalled', 'had at most'], async s => {
    void (await share(s)).run({ eachMessage: () => s.sleep(200_000) })
    return s.explain('group')
  })

  scenario('of a queue on Apache Kafka is healthy', 'plain', ['ok healthy'], async s => {
    const queue = await s.queueOnKafka()
    queue.worker(() => {})
    return s.explain('group')
  })

  scenario(
    'is slower than its producers',
    'shared',
    ['problem falling_behind', 'Add consumers'],
    async s => {
      await s.topic(2)
      s.produceEachSecond(() => inEach(2, 3))
      void s.kafka
        .shareConsumer({ groupId: s.name, topics: [s.name] })
        .run({ eachMessage: () => s.sleep(1_000) })
      return s.explain('group')
    },
  )
})

describe('a topic', () => {
  scenario(
    'has a hot partition',
    'hot',
    ['warning hot_partition', '"tenant-7"', /receives 9\d%/],
    async s => {
      await s.topic(3)
      s.produceEachSecond(() => [...records(30, { key: 'tenant-7' }), ...inEach(3, 1)])
      return s.explain('topic')
    },
  )

  scenario(
    'has an open transaction',
    'open',
    ['problem open_transaction', '3 records', 'timeout is 5 min'],
    async s => {
      await s.topic(1)
      await s.openTransaction()
      return s.explain('topic')
    },
  )

  scenario(
    'is written at the rate of a quota',
    'capped',
    ['warning quota', 'may be throttled', 'producer_byte_rate'],
    async s => {
      await s.topic(1)
      await s.kafka.admin().alterQuotas({
        quotas: [{ entity: { clientId: s.name }, limits: { producer_byte_rate: 20_000 } }],
      })
      s.produceEachSecond(() => records(4, { value: 'x'.repeat(10_000) }))
      return s.explain('topic', 20_000)
    },
  )
})

describe('a queue on Apache Kafka', () => {
  const jobs = (count: number) => Array.from({ length: count }, () => ({ name: 'job', data: {} }))
  const fail = (): never => {
    throw new Error('the address is invalid')
  }

  scenario(
    'has never had a worker',
    'idle',
    ['problem no_members', 'no workers, and 3 jobs'],
    async s => {
      await (await s.queueOnKafka()).addBulk(jobs(3))
      return s.explain('queue')
    },
  )

  scenario(
    'turns its jobs into dead letters',
    'dying',
    ['problem failing_record', 'became dead letters', 'peek dying --state dead'],
    async s => {
      const queue = await s.queueOnKafka({ attempts: 2 })
      queue.worker(fail)
      s.every(2_000, () => queue.add('job', {}))
      return s.explain('queue')
    },
  )

  scenario('has a paused worker', 'paused', ['warning stalled', 'does not report'], async s => {
    const queue = await s.queueOnKafka()
    const worker = queue.worker(() => {})
    await worker.waitUntilReady()
    await worker.pause()
    await s.sleep(6_000)
    await queue.addBulk(jobs(3))
    return s.explain('queue')
  })

  scenario(
    'has a worker whose handler hangs',
    'busy',
    ['warning stalled', 'give the worker a `timeout`'],
    async s => {
      const queue = await s.queueOnKafka()
      await queue.addBulk(jobs(3))
      queue.worker(() => s.sleep(200_000))
      return s.explain('queue')
    },
  )

  scenario(
    'is slower than its producers',
    'swamped',
    ['problem falling_behind', 'Add workers'],
    async s => {
      const queue = await s.queueOnKafka()
      s.every(1_000, () => queue.addBulk(jobs(4)))
      queue.worker(() => s.sleep(1_000))
      return s.explain('queue')
    },
  )

  scenario(
    'has jobs in an open transaction',
    'uncommitted',
    ['problem open_transaction', '3 jobs'],
    async s => {
      const queue = await s.queueOnKafka()
      queue.worker(() => {})
      await s.openTransaction()
      return s.explain('queue')
    },
  )
})
