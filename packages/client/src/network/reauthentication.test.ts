// A re-authentication that gets no response.

import { Fetch, SaslAuthenticate, SaslHandshake } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ConsumerBench } from '../consumer/testing/consumer-bench.ts'

test('a consumer survives a re-authentication that times out behind its fetch', async () => {
  await using bench = new ConsumerBench({ brokers: 1 })
  const fake = bench.cluster
  const accepted = { errorCode: 0, errorMessage: null, authBytes: new Uint8Array() }
  fake.on(SaslHandshake, () => ({ errorCode: 0, mechanisms: ['PLAIN'] }))
  fake.on(SaslAuthenticate, () => ({ ...accepted, sessionLifetimeMs: 10_000 }))
  fake.once(Fetch, () => new Promise(() => {}))
  const seen: unknown[] = []
  bench
    .consumer({}, { sasl: { mechanism: 'plain', username: 'alice', password: 'right' } })
    .run({ eachMessage: ({ value }) => seen.push(value) })
    .catch(({ code }) => seen.push(code))
  await fake.run(40_000)
  bench.produce(0, ['v'])
  await fake.run(5_000)
  expect(seen).toEqual(['v'])
})
