// The port of the MSK API.

import http from 'node:http'
import { expect, test, vi } from 'vitest'
import { listen } from './listen.ts'

test('keeps serving after a failed accept', async () => {
  using created = vi.spyOn(http, 'createServer')
  await using server = await listen('127.0.0.1', 0, (_request, response) => response.end('ok'))
  created.mock.results[0]?.value.emit('error', new Error('accept ENOBUFS'))
  expect(created).toHaveBeenCalledOnce()
  expect(await (await fetch(server.endpoint)).text()).toBe('ok')
})

test('a port in use is refused with advice', async () => {
  await using server = await listen('127.0.0.1', 0, () => {})
  const port = Number(new URL(server.endpoint).port)
  await expect(listen('127.0.0.1', port, () => {})).rejects.toThrow(
    `127.0.0.1:${port}: the port is in use; choose another with --port`,
  )
})
