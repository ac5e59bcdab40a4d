// SASL authentication from the client's side, with existing and unknown users.

import { seededRandom } from '@klamm/base'
import { type Secrets, silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import {
  bearerMessage,
  errorCodes,
  plainMessage,
  ScramClient,
  type ScramMechanism,
  scramHashes,
} from '@klamm/protocol'
import { seededSecrets } from '@klamm/sim'
import { expect, test } from 'vitest'
import {
  firstRecords,
  imageAfter,
  MetadataImage,
  type UserCredential,
} from '../../metadata/index.ts'
import { settled } from '../../testing/turns.ts'
import { Authenticator, type AuthenticatorOptions } from './authenticator.ts'
import { newUsers } from './new-users.ts'
import type { SaslSession } from './sasl-session.ts'

const secrets = seededSecrets(seededRandom(1))
const users = await newUsers([{ name: 'alice', password: 'right' }], secrets)
const image = imageAfter(MetadataImage.empty, firstRecords(users, 'key'), { offset: 0, epoch: 1 })
const { signal } = new AbortController()

function login(
  config: Readonly<Record<string, string>> = {},
  clock = new TestClock(),
  needs: Partial<AuthenticatorOptions> = {},
) {
  const authenticator = new Authenticator({
    config: new Map(
      Object.entries({
        'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512,PLAIN',
        'connection.failed.authentication.delay.ms': '0',
        ...config,
      }),
    ),
    clock,
    log: silentLogger,
    secrets,
    tokenChecks: new Map(),
    users: () => image.users,
    ...needs,
  })
  return authenticator.begin('EXTERNAL', '10.0.0.1:1')
}

async function byScram(session: SaslSession, mechanism: ScramMechanism, user: string) {
  session.handshake(mechanism)
  const client = new ScramClient(mechanism, user, 'nonce')
  const challenge = await session.authenticate(client.first(), signal)
  const how = client.challenged(challenge.authBytes)
  return { how, answer: client.answer(await secrets.salted(scramHashes[mechanism], 'right', how)) }
}

test.each(['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)(
  '%s authenticates a user with the correct password',
  async m => {
    const session = login()
    const { answer } = await byScram(session, m, 'alice')
    expect(session.hasAuthenticated).toBe(false)
    expect((await session.authenticate(answer, signal)).errorCode).toBe(errorCodes.NONE)
    expect(session.principal).toEqual({ type: 'User', name: 'alice' })
  },
)

test('an unknown user gets a stable, realistic challenge, and fails like a wrong password', async () => {
  const known = await byScram(login(), 'SCRAM-SHA-512', 'alice')
  const session = login()
  const made = await byScram(session, 'SCRAM-SHA-512', 'mallory')
  const again = await byScram(login(), 'SCRAM-SHA-512', 'mallory')
  expect(made.how.iterations).toBe(known.how.iterations)
  expect(made.how.salt.length).toBe(known.how.salt.length)
  expect(again.how).toEqual(made.how)
  const refusal = await session.authenticate(made.answer, signal)
  const wrong = login()
  wrong.handshake('PLAIN')
  const other = await wrong.authenticate(plainMessage({ user: 'alice', password: 'x' }), signal)
  expect(refusal.errorCode).toBe(errorCodes.SASL_AUTHENTICATION_FAILED)
  expect(refusal.errorMessage).toBe(other.errorMessage?.replace('PLAIN', 'SCRAM-SHA-512'))
  expect(session.hasFailed).toBe(true)
})

test('neither iteration counts nor hashing time reveal whether a user exists', async () => {
  const credential = { iterations: 0, salt: 'c2FsdA==', storedKey: 'a2V5', serverKey: 'a2V5' }
  const existing = Array.from({ length: 40 }, (_, i): UserCredential[] => {
    const user = `user-${i}`
    const with512 = { ...credential, iterations: i % 4 === 0 ? 4_096 : 16_384 }
    return [
      { user, mechanism: 'SCRAM-SHA-256', credential: { ...credential, iterations: 8_192 } },
      { user, mechanism: 'SCRAM-SHA-512', credential: with512 },
    ]
  })
  const position = { offset: 0, epoch: 1 }
  const { users } = imageAfter(MetadataImage.empty, firstRecords(existing.flat(), 'key'), position)
  const seen = async (user: string) => {
    const work: string[] = []
    const watching: Secrets = {
      ...secrets,
      salted: async (hash, _password, { iterations }) => {
        work.push(`${hash} ${iterations}`)
        return new Uint8Array(hash === 'sha256' ? 32 : 64)
      },
    }
    const session = login({}, undefined, { users: () => users, secrets: watching })
    session.handshake('PLAIN')
    await session.authenticate(plainMessage({ user, password: 'guess' }), signal)
    for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const) {
      const scram = login({}, undefined, { users: () => users })
      scram.handshake(mechanism)
      const client = new ScramClient(mechanism, user, 'nonce')
      const { authBytes } = await scram.authenticate(client.first(), signal)
      work.push(`${client.challenged(authBytes).iterations}`)
    }
    return work.join()
  }
  const looks = async (name: string) => {
    return new Set(await Promise.all(Array.from({ length: 40 }, (_, i) => seen(`${name}-${i}`))))
  }
  expect(await looks('nobody')).toEqual(await looks('user'))
})

test('PLAIN authenticates the same users as SCRAM', async () => {
  for (const [user, password, errorCode] of [
    ['alice', 'right', errorCodes.NONE],
    ['alice', 'wrong', errorCodes.SASL_AUTHENTICATION_FAILED],
    ['mallory', 'right', errorCodes.SASL_AUTHENTICATION_FAILED],
  ] as const) {
    const session = login()
    session.handshake('PLAIN')
    const answer = await session.authenticate(plainMessage({ user, password }), signal)
    expect(answer.errorCode).toBe(errorCode)
  }
})

test('a listener can have its own mechanisms, and lists them in the handshake response', () => {
  const session = login({ 'listener.name.external.sasl.enabled.mechanisms': 'SCRAM-SHA-512' })
  expect(session.handshake('PLAIN')).toEqual({
    errorCode: errorCodes.UNSUPPORTED_SASL_MECHANISM,
    mechanisms: ['SCRAM-SHA-512'],
  })
  expect(session.hasFailed).toBe(true)
})

test('rejects a malformed message like a wrong password, after the failure delay', async () => {
  const clock = new TestClock()
  const session = login({ 'connection.failed.authentication.delay.ms': '100' }, clock)
  session.handshake('SCRAM-SHA-256')
  const answer = session.authenticate(new Uint8Array(9), signal)
  await settled()
  clock.advance(100)
  expect((await answer).errorCode).toBe(errorCodes.SASL_AUTHENTICATION_FAILED)
})

test('takes the session lifetime from the token’s expiry, even a fractional or huge one', async () => {
  for (const [validMs, sessionLifetimeMs] of [
    [1_500.75, 1_500],
    [1e300, 0],
  ] as const) {
    const check = async () => ({ user: 'alice', validMs })
    const tokenChecks = new Map([['EXTERNAL', { checkToken: check }]])
    const session = login({ 'sasl.enabled.mechanisms': 'OAUTHBEARER' }, undefined, {
      tokenChecks,
    })
    session.handshake('OAUTHBEARER')
    const answer = await session.authenticate(bearerMessage('token'), signal)
    expect(answer).toMatchObject({ errorCode: errorCodes.NONE, sessionLifetimeMs })
  }
})

test('returns the session lifetime, so that clients know when to reauthenticate', async () => {
  const session = login({ 'connections.max.reauth.ms': '60000' })
  const { answer } = await byScram(session, 'SCRAM-SHA-256', 'alice')
  expect((await session.authenticate(answer, signal)).sessionLifetimeMs).toBe(60_000)
})
