// What a client logs about the options of single calls, and about a transaction that blocks it.

import { SimLogger } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { onStore } from '../queue/world.ts'

const record = { topic: 't', messages: [{ value: 'v' }] }

test(
  'ignored options of admin calls are logged, and those of sends once',
  onStore(async kafka => {
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    const [admin, producer] = [kafka.admin(), kafka.producer()]
    await admin.createTopics({ topics: [{ topic: 't', ...{ partitions: 6 } }] })
    await admin.resetOffsets({ groupId: 'g', topic: 't', to: 'latest', ...{ dryrun: true } })
    for (const timeout of [undefined, 1, 2]) await producer.send({ ...record, ...{ timeout } })
    await producer.send(record, { signal: undefined, ...{ acks: 0 } })
    await producer.sendBatch({ topicMessages: [record], ...{ lingerMs: 1 } })
    await kafka
      .producer({ transactionalId: 'x' })
      .transaction(tx => tx.send({ ...record, ...{ key: 'k' } }))
    expect(warn.mock.calls.map(([text]) => text)).toEqual(
      [
        /^partitions .* numPartitions/,
        /^dryrun .* dryRun/,
        /^timeout is not an option of send,/,
        /^acks .* it has signal$/,
        /^lingerMs is not an option of sendBatch,/,
        /^key .* it has topic, messages/,
      ].map(line => expect.stringMatching(line)),
    )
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
