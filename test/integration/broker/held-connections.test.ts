// Tests that a client keeps working while thousands of other connections are idle or nearly idle.

import { connect, type Socket } from 'node:net'
import type { Cluster } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

const idleCount = 5_000
const slowCount = 1_000

/**
 * The number of connections opened concurrently. It is limited because the listen backlog is short.
 */
const atOnce = 200

/**
 * The allowed memory growth in MiB. Each connection costs about 10 KiB, so growth beyond this limit
 * means that the broker holds memory for something else.
 */
const mostMiB = 200

/** An ApiVersions v0 request: length, API key, version, correlation id and a null client id. */
const hello = Buffer.from('0000000a' + '0012' + '0000' + '00000001' + 'ffff', 'hex')

/** The first 1 KiB of a request that declares a size of 50 MiB and is never completed. */
const half = Buffer.alloc(1_024)
half.writeInt32BE(50 * 1024 * 1024)

/**
 * Connects and waits for the response to one request, because the broker closes a connection that
 * sends no request within 30 s.
 */
function open(port: number): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>()
  const socket = connect(port, '127.0.0.1')
  socket.on('error', reject)
  socket.once('data', () => resolve(socket))
  socket.write(hello)
  return promise
}

async function openMany(port: number, count: number): Promise<Socket[]> {
  const sockets: Socket[] = []
  while (sockets.length < count) {
    const some = Array.from({ length: atOnce }, () => open(port))
    sockets.push(...(await Promise.all(some)))
  }
  return sockets
}

/** The resident memory of the broker's process. */
async function residentMiB(cluster: Cluster): Promise<number> {
  const [, bytes] =
    /^process_resident_memory_bytes\{.*\} (\d+)$/m.exec(await cluster.metrics()) ?? []
  return Number(bytes) / 1024 / 1024
}

test('a client keeps working beside 5,000 idle connections and 1,000 unfinished requests', async () => {
  await using cluster = await testCluster({ zones: 1, mode: 'process', durability: 'memory' })
  const port = Number(cluster.bootstrapServers[0]?.split(':')[1])
  const kafka = cluster.client()
  await using producer = kafka.producer()
  const produce = async () => {
    for (let i = 0; i < 100; i++) {
      await producer.send({ topic: 'work', messages: [{ value: `${i}` }] })
    }
  }
  await produce()
  const beforeMiB = await residentMiB(cluster)
  const [idle, slow] = [await openMany(port, idleCount), await openMany(port, slowCount)]
  try {
    for (const socket of slow) socket.write(half)
    await produce()
    for (const socket of slow) socket.write('x')
    await using consumer = kafka.consumer({ groupId: 'g', topics: ['work'], fromBeginning: true })
    let count = 0
    for await (const _message of consumer.messages()) if (++count === 200) break
    expect((await residentMiB(cluster)) - beforeMiB).toBeLessThan(mostMiB)
    expect([...idle, ...slow].filter(({ closed }) => closed)).toEqual([])
  } finally {
    for (const socket of [...idle, ...slow]) socket.destroy()
  }
})
