// Tests proxied links that are held or delayed in one direction.

import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { freePorts } from '../integration/free-ports.ts'
import { ProxyNetwork } from './proxy-network.ts'

const closing: (() => unknown)[] = []
afterEach(() => {
  for (const close of closing.splice(0)) close()
})

/** Connects broker 1 to broker 2. `received` holds the data that each has received so far. */
async function connected() {
  const server = createServer()
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const links = new ProxyNetwork()
  const proxyPort = await freePorts(1)
  await links.open(2, proxyPort, (server.address() as AddressInfo).port)
  closing.push(
    () => links[Symbol.dispose](),
    () => server.close(),
  )
  const one = createConnection(proxyPort, '127.0.0.1')
  const [two] = (await once(server, 'connection')) as [Socket]
  const received = { one: '', two: '' }
  one.on('data', chunk => {
    received.one += chunk
  })
  two.on('data', chunk => {
    received.two += chunk
  })
  one.write('{"brokerId":1}')
  await once(two, 'data')
  received.two = ''
  return { links, one, two, received }
}

test('a held link delivers its data in order once healed, and only then the close', async () => {
  const { links, one, two, received } = await connected()
  links.set(1, 2, { isHeld: true })
  one.write('a')
  two.write('b')
  await once(one, 'data')
  one.end('c')
  await once(one, 'finish')
  expect(received).toEqual({ one: 'b', two: '' })
  links.heal()
  await once(two, 'close')
  expect(received).toEqual({ one: 'b', two: 'ac' })
})

test('a delayed link preserves the order of the data', async () => {
  const { links, one, two, received } = await connected()
  const startedMs = performance.now()
  links.set(1, 2, { delayMs: 30 })
  one.write('a')
  await once(two, 'data')
  expect(performance.now() - startedMs).toBeGreaterThan(29)
  links.heal()
  one.write('b')
  await once(two, 'data')
  expect(received.two).toBe('ab')
})
