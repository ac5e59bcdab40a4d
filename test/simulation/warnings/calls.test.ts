// What a client says about the options of single calls, and about a transaction that blocks it.

import { Kafka, type Message, type ProducerMessage } from '@klamm/client'
import { SimLogger } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { onStore } from '../queue/world.ts'

const record = { topic: 't', messages: [{ value: 'v' }] }

test(
  'a call with an unknown option does nothing, and the error says where the option belongs',
  onStore(async kafka => {
    const [admin, producer] = [kafka.admin(), kafka.producer()]
    const consumer = kafka.consumer({ groupId: 'g', topics: ['t'] })
    await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
    const any = (options: object) => options as never
    const calls = {
      'validateOnly is not an option of admin.deleteTopics; the options are topics': () =>
        admin.deleteTopics(any({ topics: ['t'], validateOnly: true })),
      'validateOnly is not an option of admin.createTopics; pass it in the first argument': () =>
        admin.createTopics({ topics: [{ topic: 'u' }] }, any({ validateOnly: true })),
      'partitions is not an option of topics of admin.createTopics; did you mean numPartitions?':
        () => admin.createTopics({ topics: [any({ topic: 'u', partitions: 6 })] }),
      'did you mean principal?': () => admin.deleteAcls([{}, any({ principle: 'User:al' })]),
      'did you mean timeoutMs?': () => admin.listTopics(any({ timeout: 1 })),
      'autoCommit is not an option of consumer.run; pass it to kafka.consumer': () =>
        consumer.run(any({ eachMessage() {}, autoCommit: false })),
      'lingerMs is not an option of producer.sendBatch; pass it to kafka.producer': () =>
        producer.sendBatch(any({ topicMessages: [record], lingerMs: 1 })),
      'header is not an option of a message; did you mean headers?': () =>
        producer.send({ topic: 't', messages: [{ value: 'v' }, any({ value: 'v', header: {} })] }),
      'retries is not an option of retry of new Kafka; the options are initialMs, maxMs':
        async () => new Kafka({ brokers: 'unused', retry: any({ retries: 1 }) }),
    }
    for (const [text, call] of Object.entries(calls)) await expect(call()).rejects.toThrow(text)
    expect(await admin.listTopics()).toEqual(['t'])
    expect(await admin.fetchTopicOffsets('t')).toMatchObject([{ high: 0 }])
  }),
)

test(
  'a boolean option of another type is refused, and so is the name of a file in ssl',
  onStore(async kafka => {
    const [no, group] = ['false' as never, { groupId: 'g', topics: ['t'] }]
    const eachMessage = () => {}
    const calls = {
      autoCommit: () => kafka.consumer({ ...group, autoCommit: no }),
      fromBeginning: () => kafka.consumer({ ...group, fromBeginning: no }),
      idempotent: () => kafka.producer({ idempotent: no }),
      renewLocks: () => kafka.shareConsumer({ ...group, renewLocks: no }),
      autoAccept: () => kafka.shareConsumer(group).run({ eachMessage, autoAccept: no }),
      validateOnly: () => kafka.admin().createTopics({ topics: [], validateOnly: no }),
      includeInternal: () => kafka.admin().listTopics({ includeInternal: no }),
    }
    for (const [name, call] of Object.entries(calls)) {
      await expect(async () => call()).rejects.toThrow(`${name} must be true or false`)
    }
    const ssl = { caFile: 'ca.pem' } as never
    expect(() => new Kafka({ brokers: 'unused', ssl })).toThrow('caFile is not an option of ssl')
  }),
)

test(
  'an undefined option, the fields of a handler and a consumed message are no mistakes',
  onStore(async kafka => {
    await kafka.admin().createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
    const producer = kafka.producer()
    await producer.send({ ...record, ...{ timeout: undefined } })
    await expect(producer.send({ ...record, ...{ timeout: 1 } })).rejects.toThrow('not an option')
    class Forwarder {
      readonly deleted = 0
      readonly done = Promise.withResolvers<unknown>()
      readonly eachMessage = (message: Message) => {
        if (message.offset > 0) return
        const send = (first: ProducerMessage) => producer.send({ topic: 't', messages: [first] })
        this.done.resolve(Promise.all([send(message), send({ ...message })]))
      }
    }
    const handler = new Forwarder()
    void kafka.consumer({ topics: ['t'], partitions: 'all', fromBeginning: true }).run(handler)
    expect(await handler.done.promise).toMatchObject([[{ offset: 1 }], [{ offset: 2 }]])
  }),
)

test(
  'a transaction that blocks a consumer is logged, but neither short ones nor each long one',
  onStore(async (kafka, { clock }) => {
    await kafka.admin().createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    for (const isolationLevel of ['read_committed', 'read_uncommitted'] as const) {
      const consumer = kafka.consumer({ topics: ['t'], partitions: 'all', isolationLevel })
      void consumer.run({ eachMessage: () => {} })
    }
    const producer = kafka.producer({ transactionalId: 'x' })
    const hold = (ms: number) =>
      producer.transaction(tx => tx.send(record).then(() => clock.sleep(ms)))
    for (const ms of [6_000, 6_000, 6_000]) await hold(ms)
    expect(warn).not.toHaveBeenCalled()
    for (const ms of [14_000, 14_000]) await hold(ms)
    expect(warn.mock.calls.map(([text]) => text)).toEqual([
      expect.stringMatching(/OPEN_TRANSACTION; look for a transactional producer/),
      expect.stringContaining('no longer failing'),
    ])
  }),
)
