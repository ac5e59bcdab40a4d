// Tests how addresses are routed to networks.

import { expect, test } from 'vitest'
import { TestClock } from '../testing/test-clock.ts'
import { addressText } from './address.ts'
import { LocalNetwork } from './local-network.ts'
import { RoutedNetwork } from './routed-network.ts'

test('routes each kind of address to the network configured for it', async () => {
  const clock = new TestClock()
  const sockets = new LocalNetwork(clock)
  const threads = new LocalNetwork(clock)
  const network = new RoutedNetwork({ tcp: sockets, peer: threads })
  const peer = { kind: 'peer', brokerId: 2 } as const
  const tcp = { kind: 'tcp', host: 'here', port: 0 } as const
  await network.listen(peer, () => {})
  await expect(threads.listen(peer, () => {})).rejects.toMatchObject({ code: 'addressInUse' })
  await sockets.listen(peer, () => {})
  const listener = await network.listen(tcp, () => {})
  await expect(sockets.listen(listener.address, () => {})).rejects.toThrow('already')
  const connecting = network.connect(listener.address)
  clock.advance(0)
  await connecting
})

test('an address is unreachable if no network is configured for its kind', async () => {
  const network = new RoutedNetwork({})
  const address = { kind: 'unix', path: '/run/klamm.sock' } as const
  await expect(network.connect(address)).rejects.toMatchObject({
    code: 'unreachable',
    message: 'no route to unix:/run/klamm.sock',
  })
  await expect(network.listen(address, () => {})).rejects.toMatchObject({ code: 'unreachable' })
})

test('addressText() formats IPv6, host name and peer addresses', () => {
  expect(addressText({ kind: 'tcp', host: '::1', port: 9092 })).toBe('[::1]:9092')
  expect(addressText({ kind: 'tcp', host: 'broker-1', port: 9092 })).toBe('broker-1:9092')
  expect(addressText({ kind: 'peer', brokerId: 3 })).toBe('peer:3')
})
