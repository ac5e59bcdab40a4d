import { type ByteStream, silentLogger } from '@klamm/base/env'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import { expect, onTestFinished, test, vi } from 'vitest'
import { jsonFrame, receiveFirstFrame } from './first-frame.ts'
import { newPrivatePort, privateCaller, privateListener } from './private-port.ts'
import { privateFormat } from './private-refusal.ts'

const sockets = new SocketNetwork()
const own = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const

async function listening() {
  const port = newPrivatePort()
  const onStream = vi.fn((stream: ByteStream) => stream.end())
  const listener = await privateListener(sockets, own, port, silentLogger).listen(own, onStream)
  onTestFinished(() => listener.close())
  // Every address leads to the listener.
  const connect = () => sockets.connect(listener.address)
  const caller = (secret = port.secret) =>
    privateCaller({ listen: sockets.listen, connect }, () => secret)
  return { port, onStream, connect, caller }
}

test('a caller accepts only the broker with its secret, at the address that it called', async () => {
  const { onStream, caller } = await listening()
  await expect(caller('another').connect(own)).rejects.toThrow('is not the broker')
  await expect(caller().connect({ ...own, port: 1 })).rejects.toThrow('is not the broker')
  expect(onStream).not.toHaveBeenCalled()
  const stream = await caller().connect(own)
  stream.destroy()
  expect(onStream).toHaveBeenCalledOnce()
})

test.each([
  ['its own proof', {}],
  ['no proof', { proof: undefined }],
  ['a proof that is not ASCII', { proof: 'é'.repeat(64) }],
])('the broker refuses %s', async (_name, change) => {
  const { onStream, connect } = await listening()
  const stream = await connect()
  const ask = (frame: object): Promise<object> => {
    stream.write([jsonFrame(frame)])
    return receiveFirstFrame(stream, Object, nodeClock)
  }
  const reply = await ask({ klamm: privateFormat, nonce: 'a' })
  await expect(ask({ ...reply, ...change })).rejects.toThrow('closed the connection')
  expect(onStream).not.toHaveBeenCalled()
})
