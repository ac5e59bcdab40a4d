// Checks that malformed data from a broken or non-Kafka peer costs only the connection.

import { type Random, seededRandom } from '@klamm/base'
import { Metadata } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../core.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

const body = {
  topics: null,
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
}

/** Returns random bytes, usually framed as a response with correlation id 0. */
function nonsense(random: Random): Uint8Array {
  const bytes = random.bytes(4 + random.below(64))
  if (random.chance(0.3)) return bytes
  const view = new DataView(bytes.buffer)
  view.setInt32(0, bytes.length - 4)
  if (bytes.length >= 8) view.setInt32(4, 0)
  return bytes
}

test('any malformed response fails the request with ERR_CONNECTION or ERR_PROTOCOL', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  const random = seededRandom(7)
  const { network } = fake.world.node('other').start()
  await network.listen({ kind: 'tcp', host: 'other', port: 1 }, stream => {
    stream.handle({
      onData: () => {
        stream.write([nonsense(random)])
        stream.end()
      },
      onClose() {},
    })
  })
  const codes = new Set<string>()
  for (let i = 0; i < 300; i++) {
    await using core = openCore(fake.options({ brokers: 'other:1' }))
    const error = await fake.rejection(core.brokers.request('any', Metadata, body))
    codes.add(error.code)
  }
  expect([...codes].sort()).toEqual(['ERR_CONNECTION', 'ERR_PROTOCOL'])
})
