// Which open connections count as requests when their time is up.

import { once } from 'node:events'
import { createServer, get, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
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
