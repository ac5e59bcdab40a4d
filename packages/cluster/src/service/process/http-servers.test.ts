// Which open connections count as requests when their time is up.

import { once } from 'node:events'
import { createServer, get, type ServerResponse } from 'node:http'
import http2 from 'node:http2'
import type { AddressInfo } from 'node:net'
import { createConnection } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { nodeClock } from '@klamm/base/node'
import { expect, test } from 'vitest'
import { HttpServers } from './http-servers.ts'

async function openRequest(event: 'request' | 'upgrade' = 'request') {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const headers = event === 'upgrade' ? { connection: 'upgrade', upgrade: 'websocket' } : {}
  const client = get({ host: '127.0.0.1', port, headers }).on('error', () => {})
  const response: ServerResponse = (await once(server, event))[1]
  return { server, client, response }
}

test.each([
  ['an unanswered request', 'request', undefined, 1],
  ['a download', 'request', { 'content-length': 9 }, 1],
  ['an event stream', 'request', { 'content-type': 'text/event-stream' }, 0],
  ['a WebSocket', 'upgrade', undefined, 0],
] as const)('the server closes when %s is cut', async (_, event, headers, requests) => {
  using servers = new HttpServers(nodeClock, true)
  const { server, response } = await openRequest(event)
  if (headers) response.writeHead(200, headers).write('a')
  expect(servers.cut()).toEqual({ requests: 0, streams: 0 })
  const closed = servers.close(server)
  expect(servers.cut()).toEqual({ requests, streams: 1 - requests })
  await closed
})

test('a server that its framework has closed is awaited, and ends keep-alive', async () => {
  using servers = new HttpServers(nodeClock, true)
  const { server, client, response } = await openRequest()
  const closed = servers.close(server.close()).then(() => response.writableEnded)
  await nodeClock.sleep(0)
  response.end()
  expect((await once(client, 'response'))[0].resume().headers.connection).toBe('close')
  expect(await closed).toBe(true)
})

test('in development, a stream is not awaited', async () => {
  using servers = new HttpServers(nodeClock, false)
  const { server, response } = await openRequest()
  response.write('a')
  await servers.close(server)
  expect(response.socket?.destroyed).not.toBe(false)
})

/** A clock that passes the grace period only when the test has awaited `pass`. */
function heldClock() {
  let [nowMs, polls] = [0, 0]
  const sleep = () => nodeClock.sleep(1).then(() => void polls++)
  return {
    clock: { ...nodeClock, monotonicMs: () => nowMs, sleep },
    async pass(ms: number) {
      nowMs += ms
      await expect.poll(() => polls, { interval: 1 }).toBeGreaterThan(polls + 3)
    },
  }
}

test('a slow reader gets all of a response that has ended', async () => {
  const { clock, pass } = heldClock()
  using servers = new HttpServers(clock, true)
  const { server, client, response } = await openRequest()
  response.end(Buffer.alloc(30e6))
  const [body] = await once(client, 'response')
  const closed = servers.close(server)
  await pass(1_000)
  expect((await buffer(body)).length).toBe(30e6)
  await closed
})

test('a request that is on its way on an idle connection is answered', async () => {
  const { clock, pass } = heldClock()
  using servers = new HttpServers(clock, true)
  const { server, client, response } = await openRequest()
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const silent = createConnection(address).resume()
  await once(server, 'connection')
  response.end()
  await buffer((await once(client, 'response'))[0])
  const closed = servers.close(server.on('request', (_, next) => next.end()))
  servers.isExiting = true
  await pass(100)
  expect((await once(get(address), 'response'))[0].resume().headers.connection).toBe('close')
  clock.monotonicMs = () => 1_000
  await Promise.all([closed, once(silent, 'close')])
})

test.each([true, false])('a handler whose client leaves is awaited (earlier: %s)', async early => {
  const { clock, pass } = heldClock()
  using servers = new HttpServers(clock, true)
  const { server, client, response } = await openRequest()
  client.destroy()
  if (early) await once(response, 'close')
  const closed = servers.close(server).then(() => response.writableEnded)
  await pass(1_000)
  response.end()
  expect(await closed).toBe(true)
})

test("the close listeners of a WebSocket's connection run before the next step", async () => {
  using servers = new HttpServers(nodeClock, true)
  const { server, response: socket } = await openRequest('upgrade')
  let hasRun = false
  socket.once('close', () => (hasRun = true))
  const closed = servers.close(server)
  servers.cut()
  await closed
  expect(hasRun).toBe(true)
})

test.each([true, false])('an HTTP/2 session gets GOAWAY (its request ends: %s)', async ends => {
  using servers = new HttpServers(nodeClock, true)
  const server = http2.createServer().listen(0, '127.0.0.1')
  servers.watch(server)
  await once(server, 'listening')
  const session = http2.connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const request = session
    .on('error', () => {})
    .request()
    .on('error', () => {})
  const [stream] = await once(server, 'stream')
  const closed = servers.close(server)
  await once(session, 'goaway')
  stream.respond()
  if (ends) {
    stream.end('done')
    expect(`${await buffer(request)}`).toBe('done')
  } else expect(servers.cut()).toEqual({ requests: 0, streams: 1 })
  await closed
})

test.each(['a job', 'a streamed response', 'a function'])(
  'a WebSocket outlasts %s, and then ends',
  async last => {
    const { clock, pass } = heldClock()
    using servers = new HttpServers(clock, true)
    const [upgraded, streamed] = [await openRequest('upgrade'), await openRequest()]
    const own = Promise.withResolvers<void>()
    let areJobsDone = false
    const ends: Record<string, () => unknown> = {
      'a job': () => (areJobsDone = true),
      'a streamed response': () => streamed.response.end(),
      'a function': own.resolve,
    }
    streamed.response.write('a')
    const closed = servers.close(
      [upgraded.server, streamed.server, () => own.promise],
      () => areJobsDone,
    )
    for (const [name, end] of Object.entries(ends)) if (name !== last) end()
    await pass(1_000)
    expect(upgraded.response.writable).toBe(true)
    ends[last]?.()
    await closed
  },
)
