import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import type { Address, ByteStream, Network } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { loadGlibc } from '@klamm/base/glibc'
import { SocketNetwork } from '@klamm/base/node'
import { expect, onTestFinished, test } from 'vitest'
import { brokerSockets } from './broker-sockets.ts'
import { enlargeWhenFull } from './send-buffer.ts'

const getOption = loadGlibc()?.func('int getsockopt(int, int, int, void *, void *)')

function sendBufferBytes(socket: Socket): number {
  const value = new Int32Array(1)
  expect(getOption!(Reflect.get(socket, '_handle').fd, 1, 7, value, Int32Array.of(4))).toBe(0)
  return value[0]!
}

async function connect(network: Network, address: Address): Promise<void> {
  const accepted = Promise.withResolvers<ByteStream>()
  const listener = await network.listen(address, accepted.resolve)
  onTestFinished(() => void listener.close())
  for (const stream of await Promise.all([network.connect(address), accepted.promise])) {
    stream.handle({ onData() {}, onDrain() {}, onClose() {} })
    onTestFinished(() => stream.destroy())
  }
}

async function expectGrowth(socket: Socket): Promise<void> {
  const before = sendBufferBytes(socket)
  socket.write(new Uint8Array(4 * 1024 * 1024))
  await once(socket, 'drain')
  expect(sendBufferBytes(socket)).toBeGreaterThan(before)
}

const withGlibc = test.skipIf(getOption === undefined)

withGlibc('each end of a connection gets a larger send buffer after a backlog', async () => {
  const sockets: Socket[] = []
  const network = new SocketNetwork({
    onSocket: socket => {
      enlargeWhenFull(socket)
      sockets.push(socket)
    },
  })
  await connect(network, { kind: 'unix', path: join(temporaryDirectory(), 'socket') })
  expect(sockets).toHaveLength(2)
  for (const socket of sockets) await expectGrowth(socket)
})

withGlibc('the connections between broker processes get it', async () => {
  const opened = Promise.withResolvers<Socket>()
  const onSocket = (message: unknown) => opened.resolve((message as { socket: Socket }).socket)
  subscribe('net.client.socket', onSocket)
  onTestFinished(() => void unsubscribe('net.client.socket', onSocket))
  await connect(brokerSockets(temporaryDirectory()).peers, { kind: 'peer', brokerId: 1 })
  await expectGrowth(await opened.promise)
})
