// How memory returns to the sender's pool. All streams share the tests of the ByteStream contract.

import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { nodeBufferPool } from './buffer-pool.ts'
import { PortStream } from './port-stream.ts'

const mebibyte = 1024 * 1024

function side(port: MessagePort) {
  const buffers = nodeBufferPool(16 * mebibyte)
  const stream = new PortStream(port, 'peer')
  const end = { stream, buffers, receivedBytes: 0 }
  stream.handle({
    buffers,
    onData(chunk) {
      end.receivedBytes += chunk.length
    },
    onClose() {},
  })
  onTestFinished(() => stream.destroy())
  return end
}

test("the memory of a large message returns to the sender's pool without a response", async () => {
  const { port1, port2 } = new MessageChannel()
  const [sender, receiver] = [side(port1), side(port2)]
  sender.stream.write([new Uint8Array(mebibyte / 2)])
  await expect.poll(() => receiver.receivedBytes).toBe(mebibyte / 2)
  await expect.poll(() => sender.buffers.totalBytes).toBe(mebibyte / 2)
})

test('the memory of small messages returns with the response, not in a message of its own', async () => {
  const { port1, port2 } = new MessageChannel()
  const [sender, receiver] = [side(port1), side(port2)]
  let messageCount = 0
  port1.on('message', () => {
    messageCount += 1
  })
  for (const count of [1, 2]) {
    sender.stream.write([new Uint8Array(16_384)])
    await expect.poll(() => receiver.receivedBytes).toBe(count * 16_384)
  }
  receiver.stream.write([Uint8Array.of(1)])
  await expect.poll(() => sender.receivedBytes).toBe(1)
  expect(sender.buffers.totalBytes).toBe(2 * 16_384)
  expect(messageCount).toBe(1)
})
