// A consumer whose logins are refused for a while, after one has succeeded.

import { errorCodes, SaslAuthenticate, SaslHandshake } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ConsumerBench } from '../consumer/testing/consumer-bench.ts'

const sasl = { mechanism: 'plain', username: 'alice', password: 'right' } as const
const refused = 'SASL_AUTHENTICATION_FAILED'

test.each([
  ['a new connection', 1_000, {}, 'v'],
  ['a re-authentication', 300, {}, 'v'],
  ['a new connection', 8_000, {}, refused],
  ['a re-authentication', 8_000, {}, refused],
  ['a new connection', 8_000, { authenticationRetryMs: 10_000 }, 'v'],
  ['a new connection', 1_000, { authenticationRetryMs: 0 }, refused],
])('%s is refused for %i ms, with %j', async (when, refusedMs, options, outcome) => {
  await using bench = new ConsumerBench({ brokers: 1 })
  const fake = bench.cluster
  const sessionLifetimeMs = when === 'a new connection' ? 0 : 10_000
  let untilMs: number | undefined = 0
  fake.on(SaslHandshake, () => ({ errorCode: 0, mechanisms: ['PLAIN'] }))
  fake.on(SaslAuthenticate, () => {
    untilMs ??= fake.nowMs + refusedMs
    const errorCode = fake.nowMs < untilMs ? errorCodes[refused] : 0
    return { errorCode, errorMessage: null, authBytes: new Uint8Array(), sessionLifetimeMs }
  })
  const seen: unknown[] = []
  bench
    .consumer({}, { sasl, ...options })
    .run({ eachMessage: ({ value }) => seen.push(value) })
    .catch(({ code }) => seen.push(code))
  await fake.run(5_000)
  untilMs = undefined
  if (sessionLifetimeMs === 0) fake.disconnect(1)
  await fake.run(20_000)
  bench.produce(0, ['v'])
  await fake.run(5_000)
  expect(seen).toEqual([outcome])
})
