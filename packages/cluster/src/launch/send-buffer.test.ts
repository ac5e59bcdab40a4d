import { once } from 'node:events'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import type { ByteStream } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { loadGlibc } from '@klamm/base/glibc'
import { SocketNetwork } from '@klamm/base/node'
import { expect, onTestFinished, test } from 'vitest'
import { enlargeWhenFull } from './send-buffer.ts'

const getOption = loadGlibc()?.func('int getsockopt(int, int, int, void *, void *)')

function sendBufferBytes(socket: Socket): number {
  const value = new Int32Array(1)
  expect(getOption!(Reflect.get(socket, '_handle').fd, 1, 7, value, Int32Array.of(4))).toBe(0)
  return value[0]!
}

test.skipIf(getOption === undefined)(
  'each end of a connection gets a larger send buffer once it has had a backlog',
  async () => {
    const sockets: Socket[] = []
    const network = new SocketNetwork({
      onSocket: socket => {
        enlargeWhenFull(socket)
        sockets.push(socket)
        onTestFinished(() => void socket.destroy())
      },
    })
    const address = { kind: 'unix', path: join(temporaryDirectory(), 'socket') } as const
    const accepted = Promise.withResolvers<ByteStream>()
    const listener = await network.listen(address, accepted.resolve)
    onTestFinished(() => void listener.close())
    for (const stream of await Promise.all([network.connect(address), accepted.promise]))
      stream.handle({ onData() {}, onDrain() {}, onClose() {} })

    expect(sockets).toHaveLength(2)
    for (const socket of sockets) {
      const before = sendBufferBytes(socket)
      socket.write(new Uint8Array(4 * 1024 * 1024))
      await once(socket, 'drain')
      expect(sendBufferBytes(socket)).toBeGreaterThan(before)
    }
  },
)
