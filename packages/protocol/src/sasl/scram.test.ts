// The published SCRAM test vectors, and invalid or malicious messages from clients and brokers.

import { pbkdf2Sync } from 'node:crypto'
import { expect, test } from 'vitest'
import { DecodeError } from '../decode-error.ts'
import { ScramClient, ScramServer } from './scram.ts'
import {
  isPasswordOf,
  proofOf,
  type ScramMechanism,
  scramHashes,
  verifierOf,
} from './scram-keys.ts'

const bytes = (text: string) => new TextEncoder().encode(text)
const text = (message: Uint8Array | undefined) => new TextDecoder().decode(message)

function salted(mechanism: ScramMechanism, password: string, salt: Uint8Array, iterations: number) {
  const hash = scramHashes[mechanism]
  return pbkdf2Sync(password, salt, iterations, hash === 'sha256' ? 32 : 64, hash)
}

interface Published {
  readonly mechanism: ScramMechanism
  readonly clientNonce: string
  readonly serverNonce: string
  readonly salt: string
  readonly proof: string
  readonly signature: string
}

const published: readonly Published[] = [
  // RFC 7677 section 3
  {
    mechanism: 'SCRAM-SHA-256',
    clientNonce: 'rOprNGfwEbeRWgbNEkqO',
    serverNonce: '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0',
    salt: 'W22ZaJ0SNY7soEsUEjb6gQ==',
    proof: 'dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=',
    signature: '6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
  },
  // draft-melnikov-scram-sha-512 section 3
  {
    mechanism: 'SCRAM-SHA-512',
    clientNonce: 'rOprNGfwEbeRWgbNEkqO',
    serverNonce: '02431b08-2f89-4bad-a4e6-80c0564ec865',
    salt: 'Yin2FuHTt/M0kJWb0t9OI32n2VmOGi3m+JfjOvuDF88=',
    proof:
      'Hc5yec3NmCD7t+kFRw4/3yD6/F3SQHc7AVYschRja+Bc3sbdjlA0eH1OjJc0DD4ghn1tnXN5/Wr6qm9xmaHt4A==',
    signature:
      'BQuhnKHqYDwQWS5jAw4sZed+C9KFUALsbrq81bB0mh+bcUUbbMPNNmBIupnS2AmyyDnG5CTBQtkjJ9kyY4kzmw==',
  },
]

test.each(published)(
  'client and server reproduce the published $mechanism exchange',
  ({ mechanism, ...said }) => {
    const salt = Buffer.from(said.salt, 'base64')
    const iterations = 4_096
    const nonce = said.clientNonce + said.serverNonce
    const saltedPassword = salted(mechanism, 'pencil', salt, iterations)
    const client = new ScramClient(mechanism, 'user', said.clientNonce)
    const server = new ScramServer(mechanism, said.serverNonce)
    expect(text(client.first())).toBe(`n,,n=user,r=${said.clientNonce}`)
    expect(server.begin(client.first())).toBe('user')
    const challenge = server.challenge(verifierOf(mechanism, saltedPassword, { salt, iterations }))
    expect(text(challenge)).toBe(`r=${nonce},s=${said.salt},i=4096`)
    expect(client.challenged(challenge)).toEqual({ salt, iterations })
    const answer = client.answer(saltedPassword)
    expect(text(answer)).toBe(`c=biws,r=${nonce},p=${said.proof}`)
    const last = server.finish(answer)
    expect(text(last)).toBe(`v=${said.signature}`)
    client.check(last ?? new Uint8Array())
  },
)

function exchange(password: string, mechanism: ScramMechanism = 'SCRAM-SHA-512', user = 'a=b,c') {
  const salt = Uint8Array.of(1, 2, 3)
  const verifier = verifierOf(mechanism, salted(mechanism, 'right', salt, 4_096), {
    salt,
    iterations: 4_096,
  })
  const client = new ScramClient(mechanism, user, 'client')
  const server = new ScramServer(mechanism, 'server')
  expect(server.begin(client.first())).toBe(user)
  client.challenged(server.challenge(verifier))
  const saltedPassword = salted(mechanism, password, salt, 4_096)
  expect(isPasswordOf(mechanism, verifier, saltedPassword)).toBe(password === 'right')
  return { client, server, answer: client.answer(saltedPassword) }
}

test.each(['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)(
  '%s: accepts the right password and rejects a wrong one',
  each => {
    const { client, server, answer } = exchange('right', each)
    client.check(server.finish(answer) ?? new Uint8Array())
    const wrong = exchange('wrong', each)
    expect(wrong.server.finish(wrong.answer)).toBeUndefined()
  },
)

test('rejects a response to a different challenge (CVE-2024-56128)', () => {
  const { answer } = exchange('right')
  const replayed = text(answer)
  for (const other of [
    replayed.replace('r=clientserver', 'r=server'),
    replayed.replace('r=clientserver', 'r=xclientserver'),
    replayed.replace('c=biws', 'c=eSws'),
  ]) {
    expect(exchange('right').server.finish(bytes(other))).toBeUndefined()
  }
})

test('accepts old librdkafka clients, which repeat the client nonce', () => {
  const { server, answer } = exchange('right', 'SCRAM-SHA-256', 'u')
  const salt = Uint8Array.of(1, 2, 3)
  const withoutProof = 'c=biws,r=clientclientserver'
  const challenge = `r=clientserver,s=${Buffer.from(salt).toString('base64')},i=4096`
  const said = `n=u,r=client,${challenge},${withoutProof}`
  const proof = proofOf('SCRAM-SHA-256', salted('SCRAM-SHA-256', 'right', salt, 4_096), said)
  expect(text(answer)).not.toContain(withoutProof)
  const doubled = bytes(`${withoutProof},p=${Buffer.from(proof).toString('base64')}`)
  expect(server.finish(doubled)).toBeDefined()
})

test('the client rejects a broker that does not know the password', () => {
  const { client } = exchange('right')
  for (const last of ['v=AAAA', 'e=other-error', '']) {
    expect(() => client.check(bytes(last))).toThrow('invalid SCRAM server signature')
  }
})

test.each([
  'p=tls-unique,,n=user,r=nonce',
  'n,,n=user',
  'n,,n=user,r=',
  'n,,n=us=er,r=nonce',
  'n,a=admin,n=user,r=nonce',
  'n,,n=token,r=nonce,tokenauth=true',
  'n,,m=what,n=user,r=nonce',
  '',
])('the server rejects the client-first message `%s`', message => {
  expect(() => new ScramServer('SCRAM-SHA-256', 's').begin(bytes(message))).toThrow(DecodeError)
})

test.each([
  'r=other,s=AAAA,i=4096',
  'r=client,s=AAAA,i=4096',
  'r=clientserver,s=AAAA,i=1',
  'r=clientserver,s=AAAA,i=999999999',
  'r=clientserver',
])('the client rejects the challenge `%s`', message => {
  const client = new ScramClient('SCRAM-SHA-256', 'user', 'client')
  expect(() => client.challenged(bytes(message))).toThrow(DecodeError)
})
