// In-process sockets must satisfy the same contract as real sockets.

import { once } from 'node:events'
import { type ByteStream, LocalNetwork } from '@klamm/base/env'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import { networkContract } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { socketFactoryOn } from './process-socket.ts'

networkContract('a socket within the process', async () => {
  const network = new LocalNetwork(nodeClock)
  const open = socketFactoryOn(network)
  const client = new SocketNetwork({
    openSocket: (address, onConnect) => {
      if (address.kind !== 'tcp') throw new Error('the address must be a TCP address')
      return open({ ...address, onConnect })
    },
  })
  return {
    server: network,
    client,
    address: () => ({ kind: 'tcp', host: '127.0.0.1', port: 0 }),
    dispose: async () => {},
  }
})

test('a write after the peer has closed fails instead of hanging', async () => {
  const network = new LocalNetwork(nodeClock)
  const accepted = Promise.withResolvers<ByteStream>()
  const { address } = await network.listen({ kind: 'tcp', host: 'h', port: 0 }, stream => {
    stream.handle({ onData: () => {}, onClose: () => {} })
    accepted.resolve(stream)
  })
  if (address.kind !== 'tcp') throw new Error('the listener must have a TCP address')
  const connected = Promise.withResolvers<void>()
  const socket = socketFactoryOn(network)({ ...address, onConnect: connected.resolve })
  await connected.promise
  const stream = await accepted.promise
  stream.end()
  // The socket has no reader, so the close goes unnoticed until the next write.
  await nodeClock.sleep(0)
  await nodeClock.sleep(0)
  await nodeClock.sleep(0)
  const failed = once(socket, 'error')
  socket.write('too late')
  expect((await failed)[0]).toMatchObject({ code: 'closed' })
})
