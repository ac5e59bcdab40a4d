// The controller sees the same principal and host for a forwarded request as the broker that
// received the request from the client.

import { encodePrincipal } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { anonymous, brokerPrincipal } from '../security/principal.ts'
import { hostOf } from '../security/remote-host.ts'
import { fromEnvelope, toEnvelope } from './envelope-sender.ts'

const alice = { type: 'User', name: 'alice' }
const host = Uint8Array.of(10, 0, 0, 1)

test.each([
  ['10.1.2.3:4567', '10.1.2.3'],
  ['[::ffff:10.1.2.3]:4567', '10.1.2.3'],
  ['[2001:db8::1]:4567', '2001:db8::1'],
  ['an in-process client', '127.0.0.1'],
])('from %s', (remoteAddress, seen) => {
  const sender = fromEnvelope(toEnvelope({ principal: alice, remoteAddress }))
  expect(sender.principal).toEqual(alice)
  expect(hostOf(sender.remoteAddress)).toBe(seen)
})

test('treats a missing principal as anonymous, and rejects broker or malformed senders', () => {
  const sender = fromEnvelope({ requestPrincipal: null, clientHostAddress: host })
  expect(sender.principal).toEqual(anonymous)
  const broker = encodePrincipal({ ...brokerPrincipal, tokenAuthenticated: false })
  for (const requestPrincipal of [broker, Uint8Array.of(9, 9)]) {
    expect(() => fromEnvelope({ requestPrincipal, clientHostAddress: host })).toThrow(
      expect.objectContaining({ errorName: 'PRINCIPAL_DESERIALIZATION_FAILURE' }),
    )
  }
  const nowhere = { requestPrincipal: null, clientHostAddress: new Uint8Array(3) }
  expect(() => fromEnvelope(nowhere)).toThrow('must be 4 or 16 bytes, got 3')
})
