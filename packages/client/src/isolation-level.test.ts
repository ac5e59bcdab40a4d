// The option `isolationLevel` of consumers and of offset lookups.

import { ListOffsets } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { resolveConsumerOptions } from './consumer/consumer-options.ts'
import { Kafka } from './kafka.ts'
import { FakeCluster } from './testing/fake-cluster.ts'

test.for([
  [0, 0],
  ['read_uncommitted', 0],
  ['readUncommitted', 0],
  ['read_committed', 1],
  ['readCommitted', 1],
  ['READ_COMMITTED', 1],
  ['committed', 'invalid'],
] as const)('consumers and the admin client read %s as %s', async ([given, level]) => {
  const isolationLevel = given as never
  const resolve = () => resolveConsumerOptions({ groupId: 'g', isolationLevel })
  await using fake = new FakeCluster({ topics: { t: 1 } })
  const lookup = new Kafka(fake.options()).admin().fetchTopicOffsets('t', { isolationLevel })
  if (level === 'invalid') {
    expect(resolve).toThrow("got 'committed'")
    expect((await fake.rejection(lookup)).code).toBe('ERR_INVALID_ARGUMENT')
    return
  }
  await fake.settle(lookup)
  expect(fake.requests(ListOffsets).at(-1)?.request.isolationLevel).toBe(level)
  expect(resolve().isReadCommitted).toBe(level === 1)
})

test.for([undefined, ''])(
  'with %j, a consumer reads committed records, and a lookup all',
  async given => {
    const isolationLevel = given as never
    expect(resolveConsumerOptions({ groupId: 'g', isolationLevel }).isReadCommitted).toBe(true)
    await using fake = new FakeCluster({ topics: { t: 1 } })
    await fake.settle(new Kafka(fake.options()).admin().fetchTopicOffsets('t', { isolationLevel }))
    expect(fake.requests(ListOffsets).at(-1)?.request.isolationLevel).toBe(0)
  },
)
