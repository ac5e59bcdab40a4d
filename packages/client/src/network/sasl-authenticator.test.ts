// Tests SASL authentication and re-authentication against a scripted broker.

import { pbkdf2Sync } from 'node:crypto'
import {
  errorCodes,
  Metadata,
  readBearerMessage,
  SaslAuthenticate,
  SaslHandshake,
  ScramServer,
  verifierOf,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../core.ts'
import { ourSasl } from '../kafkajs/sasl.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { checkSasl, type SaslOptions } from './sasl-options.ts'

const alice = { username: 'alice', password: 'right' }
const fine = { errorCode: 0, errorMessage: null, authBytes: new Uint8Array(), sessionLifetimeMs: 0 }

function clusterWith(mechanisms: readonly string[]): FakeCluster {
  const fake = new FakeCluster({ brokers: 1 })
  fake.on(SaslHandshake, ({ mechanism }) => ({
    errorCode: mechanisms.includes(mechanism) ? 0 : errorCodes.UNSUPPORTED_SASL_MECHANISM,
    mechanisms,
  }))
  fake.on(SaslAuthenticate, () => fine)
  return fake
}

const question = {
  topics: [],
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
}

function asked(fake: FakeCluster, sasl: SaslOptions) {
  const core = openCore(fake.options({ sasl }))
  return { core, ask: () => core.brokers.request('any', Metadata, question) }
}

test('SCRAM: both sides prove that they know the password', async () => {
  const how = { salt: Uint8Array.of(1, 2), iterations: 4_096 }
  const salted = pbkdf2Sync('right', how.salt, how.iterations, 32, 'sha256')
  const verifier = verifierOf('SCRAM-SHA-256', salted, how)
  for (const [isRight, isReal] of [
    [true, true],
    [false, true],
    [true, false],
  ]) {
    await using fake = clusterWith(['SCRAM-SHA-256'])
    const server = new ScramServer('SCRAM-SHA-256', 'nonce')
    fake.once(SaslAuthenticate, ({ authBytes }) => {
      expect(server.begin(authBytes)).toBe('alice')
      return { ...fine, authBytes: server.challenge(verifier) }
    })
    fake.once(SaslAuthenticate, ({ authBytes }) => {
      const last = server.finish(authBytes)
      if (last === undefined) {
        return { ...fine, errorCode: errorCodes.SASL_AUTHENTICATION_FAILED, errorMessage: 'no' }
      }
      return { ...fine, authBytes: isReal ? last : new Uint8Array(last.length) }
    })
    const password = isRight ? 'right' : 'wrong'
    const { core, ask } = asked(fake, { mechanism: 'scram-sha-256', ...alice, password })
    await using _ = core
    if (isRight && isReal) await fake.settle(ask())
    else {
      const error = await fake.rejection(ask())
      expect(error).toMatchObject({ code: 'SASL_AUTHENTICATION_FAILED', retriable: false })
      expect(`${error.message} ${JSON.stringify(error)}`).not.toContain(password)
    }
  }
})

test('re-authenticates before the session expires, and holds other requests meanwhile', async () => {
  await using fake = clusterWith(['PLAIN'])
  fake.on(SaslAuthenticate, async (_request, { sleep }) => {
    await sleep(100)
    return { ...fine, sessionLifetimeMs: 10_000 }
  })
  const { core, ask } = asked(fake, { mechanism: 'plain', ...alice })
  await using _ = core
  await fake.settle(ask())
  await fake.until(() => fake.requests(SaslHandshake).length === 2)
  expect(fake.nowMs).toBeGreaterThan(8_500)
  expect(fake.nowMs).toBeLessThan(9_700)
  const before = fake.requests(Metadata).length
  const answer = ask()
  await fake.run(50)
  expect(fake.requests(Metadata)).toHaveLength(before)
  await fake.settle(answer)
  expect(fake.requests(SaslAuthenticate)).toHaveLength(2)
  expect(fake.openConnections).toBe(1)
})

test('discards a connection that closes along with the last SASL response', async () => {
  await using fake = clusterWith(['PLAIN'])
  fake.once(SaslAuthenticate, (_request, { sleep }) => {
    // Hold back the broker's traffic, so that the response and the close arrive together.
    fake.world.network.clog('broker-1', 'client', 500)
    sleep(100).then(() => fake.disconnect(1))
    return fine
  })
  const { core, ask } = asked(fake, { mechanism: 'plain', ...alice })
  await using _ = core
  expect(await fake.rejection(ask())).toMatchObject({ code: 'ERR_CONNECTION', retriable: true })
  await fake.settle(ask())
  expect(fake.nowMs).toBeLessThan(1_000)
})

test('the error for an unsupported mechanism lists the broker’s mechanisms', async () => {
  await using fake = clusterWith(['SCRAM-SHA-512'])
  const { core, ask } = asked(fake, { mechanism: 'plain', ...alice })
  await using _ = core
  expect(await fake.rejection(ask())).toMatchObject({
    code: 'UNSUPPORTED_SASL_MECHANISM',
    message: expect.stringContaining('SCRAM-SHA-512'),
  })
})

test('requests a token for each authentication, and reports why it was rejected', async () => {
  await using fake = clusterWith(['OAUTHBEARER'])
  const reason = new TextEncoder().encode('{"status":"invalid_token"}')
  fake.once(SaslAuthenticate, ({ authBytes }) => {
    expect(readBearerMessage(authBytes)).toBe('token-1')
    return { ...fine, authBytes: reason }
  })
  let count = 0
  const oauthBearerProvider = () => ({ value: `token-${++count}` })
  const { core, ask } = asked(fake, { mechanism: 'oauthbearer', oauthBearerProvider })
  await using _ = core
  expect(await fake.rejection(ask())).toMatchObject({ message: expect.stringContaining('invalid') })
  await fake.settle(ask())
  expect(count).toBe(2)
})

test('a custom KafkaJS mechanism sends and receives the same bytes as in KafkaJS', async () => {
  await using fake = clusterWith(['MINE'])
  fake.once(SaslAuthenticate, ({ authBytes }) => ({ ...fine, authBytes }))
  let heard: unknown
  const mechanism = {
    mechanism: 'mine',
    authenticationProvider: ({ host, port, saslAuthenticate }: { [name: string]: unknown }) => ({
      async authenticate() {
        const say = saslAuthenticate as (args: object) => Promise<unknown>
        heard = await say({
          request: { encode: () => Buffer.from([0, 0, 0, 2, 7, 8]) },
          response: { decode: (data: Buffer) => data, parse: (data: Buffer) => [...data] },
        })
        expect([host, port]).toEqual(['broker-1', 9092])
      },
    }),
  }
  const sasl = ourSasl(mechanism as never, 'broker-1:9092', undefined as never)
  const { core, ask } = asked(fake, sasl)
  await using _ = core
  await fake.settle(ask())
  expect(heard).toEqual([0, 0, 0, 2, 7, 8])
})

test('rejects invalid SASL options without revealing their values', () => {
  const fake = new FakeCluster()
  const wrong = [{ mechanism: 'plain', password: 'canary' }, { mechanism: 'canary' }] as const
  for (const sasl of wrong) {
    expect(() => openCore(fake.options({ sasl: sasl as never }))).toThrow(/^sasl: (?!.*canary)/)
  }
})

test('after a disconnect without SASL, the next attempt reports the required mechanisms', async () => {
  await using fake = clusterWith(['SCRAM-SHA-512', 'PLAIN'])
  fake.on(Metadata, () => {
    fake.disconnect(1)
    return new Promise(() => {})
  })
  await using core = openCore(fake.options())
  const first = await fake.rejection(core.brokers.request('any', Metadata, question))
  expect(first.message).toContain('the broker may require SASL (option `sasl`)')
  const second = await fake.rejection(core.metadata.topic('orders'))
  expect(second).toMatchObject({ code: 'SASL_AUTHENTICATION_FAILED', retriable: false })
  expect(second.message).toContain('SCRAM-SHA-512 or PLAIN')
  expect(fake.requests(Metadata)).toHaveLength(1)
})

test('keeps using a broker whose disconnect was unrelated to SASL', async () => {
  await using fake = clusterWith([])
  fake.once(Metadata, () => {
    fake.disconnect(1)
    return new Promise(() => {})
  })
  await using core = openCore(fake.options())
  await fake.rejection(core.brokers.request('any', Metadata, question))
  for (const lane of ['main', 'fetch'] as const) {
    await fake.settle(core.brokers.request('any', Metadata, question, { lane }))
  }
  expect(fake.requests(SaslHandshake)).toHaveLength(1)
})

test.each([
  ['oauthbearer', 1],
  ['oauthbearer', 2],
  ['custom', 1],
  ['custom', 2],
])('recovers if the callback of %s never settles in call %i', async (mechanism, hanging) => {
  await using fake = clusterWith([mechanism.toUpperCase()])
  fake.on(SaslAuthenticate, () => ({ ...fine, sessionLifetimeMs: 10_000 }))
  let calls = 0
  const token = async () => (++calls === hanging ? new Promise(() => {}) : { value: 'token' })
  const authenticate = (send: (token: Uint8Array) => unknown) =>
    token().then(() => send(Uint8Array.of(1)))
  const callback = mechanism === 'custom' ? { authenticate } : { oauthBearerProvider: token }
  const { core, ask } = asked(fake, { mechanism, ...callback } as SaslOptions)
  await using _ = core
  ask().catch(() => {})
  await fake.run(60_000)
  expect(calls).toBeGreaterThanOrEqual(hanging)
  expect((await fake.settle(ask())).brokers).toHaveLength(1)
})

test('a connection timeout names the token provider that it waited for', async () => {
  await using fake = clusterWith(['OAUTHBEARER'])
  const oauthBearerProvider = () => new Promise<never>(() => {})
  const { core, ask } = asked(fake, { mechanism: 'oauthbearer', oauthBearerProvider })
  await using _ = core
  expect(await fake.rejection(ask())).toMatchObject({
    retriable: true,
    message: expect.stringContaining('`oauthBearerProvider` has not returned'),
  })
})

test('a string in the place of the options is not quoted', () => {
  expect(() => checkSasl('alice:hunter2' as never)).toThrow(/^sasl: it must be an object$/)
})
