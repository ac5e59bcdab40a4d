// Which of a machine's addresses an instance advertises.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { findOwnHost, ownHost } from './own-address.ts'

const own = ['127.0.0.1/8', 'fe80::1/64', 'fd00::7/64', '172.17.0.1/16', '10.1.2.3/24'].map(
  cidr => {
    const [address = ''] = cidr.split('/')
    return { address, cidr, internal: address.startsWith('127.') }
  },
)

test.each([
  [['10.9.9.9', '10.1.2.3'], '10.1.2.3'],
  [['10.1.2.4'], '10.1.2.3'],
  [['10.9.9.9'], '172.17.0.1'],
  [[], '172.17.0.1'],
  [['fd01::1'], 'fd00::7'],
  [['127.0.0.1'], '127.0.0.1'],
  // Debian's hosts file gives a machine's own name a loopback address.
  [['127.0.1.1', '10.1.2.4'], '10.1.2.3'],
])('with the others at %j: %s', (others, expected) => {
  expect(ownHost(own, others)).toBe(expected)
})

test('a machine without a network has no address for others', () => {
  expect(ownHost(own.slice(0, 2), ['10.0.0.1'])).toBeUndefined()
})

test.each([
  { what: 'waits for the name', listedAtMs: 5_000, host: 'fd00::7', tookMs: 5_000 },
  { what: 'asks the platform', privateAddress: 'fd00::7', host: 'fd00::7', tookMs: 0 },
  { what: 'has one IP family', interfaces: own.slice(3), host: '172.17.0.1', tookMs: 0 },
  { what: 'guesses in the end', host: '172.17.0.1', tookMs: 15_000 },
])('while join has no address, an instance $what', async given => {
  const { interfaces = own, privateAddress, listedAtMs = Number.POSITIVE_INFINITY } = given
  const clock = new TestClock()
  const startMs = clock.monotonicMs()
  const elapsedMs = () => clock.monotonicMs() - startMs
  const resolve = async () => (elapsedMs() < listedAtMs ? Promise.reject(new Error()) : ['fd01::1'])
  const join = [{ kind: 'tcp', host: 'app.internal', port: 9192 }] as const
  const finding = findOwnHost(join, { interfaces, privateAddress, resolve, clock })
  const found = finding.then(host => ({ host, tookMs: elapsedMs() }))
  for (let i = 0; i < 80; i++) {
    await new Promise(setImmediate)
    clock.advance(250)
  }
  expect(await found).toEqual({ host: given.host, tookMs: given.tookMs })
})
