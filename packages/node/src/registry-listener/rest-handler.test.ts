// The limits of the registry's HTTP side, in front of a registry whose answers the test releases.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import type { Clock } from '@klamm/base/env'
import { createLogger } from '@klamm/base/node'
import type { ListenerOptions } from '@klamm/broker'
import type { RegistryFront } from '@klamm/broker/schema-registry'
import { expect, test } from 'vitest'
import { Logins } from './logins.ts'
import { RestHandler } from './rest-handler.ts'

const log = createLogger({ level: 'silent' })
const ok = { status: 200, body: '{}' }

function setUp(needsLogin = false) {
  const released = Promise.withResolvers<void>()
  const state = { nowMs: 0, isOpen: true, checks: 0, requests: 0, remoteAddress: '' }
  const clock = { monotonicMs: () => state.nowMs, wallMs: () => state.nowMs, async sleep() {} }
  const front = {
    get isOpen() {
      return state.isOpen
    },
    users: { hasEverHadUsers: false },
    whenOpen: () => released.promise,
    mayConnect: () => true,
    cached: (url: string) => (url === '/schemas/ids/1' ? ok : undefined),
    async request({ remoteAddress }: { remoteAddress: string }) {
      state.remoteAddress = remoteAddress
      state.requests += 1
      await released.promise
      return ok
    },
  } as unknown as RegistryFront
  /** A token is the time at which it expires. */
  const checkToken: ListenerOptions['checkToken'] = async (token, nowMs) => {
    state.checks += 1
    await released.promise
    return Number(token) > nowMs ? { user: 'alice', validMs: Number(token) - nowMs } : undefined
  }
  const listener = { checkToken } as ListenerOptions
  const logins = new Logins(front, { needsLogin, listener, clock: clock as unknown as Clock, log })
  const { handle } = new RestHandler(front, logins, { isLocal: false, log })
  /** Resolves with the status. */
  const send = ({ url = '/subjects', body = Buffer.alloc(0), token = 0 } = {}): Promise<number> =>
    new Promise(resolve => {
      const request = Object.assign(Readable.from([body]), {
        method: body.length === 0 ? 'GET' : 'POST',
        url,
        headers: token === 0 ? {} : { authorization: `Bearer ${token}` },
        socket: { remoteAddress: '::1', remotePort: 50_000 },
      })
      const response = { writeHead: (status: number) => ({ end: () => resolve(status) }) }
      handle(request as unknown as IncomingMessage, response as unknown as ServerResponse)
    })
  return { send, state, release: released.resolve }
}

function times(count: number, send: (index: number) => Promise<number>): Promise<Set<number>> {
  return Promise.all(Array.from({ length: count }, (_, i) => send(i))).then(all => new Set(all))
}

const allOk = new Set([200])

test('the 513th request in progress is refused, unless the cache answers it', async () => {
  const { send, release } = setUp()
  const held = times(512, () => send())
  expect(await send()).toBe(429)
  expect(await send({ url: '/schemas/ids/1' })).toBe(200)
  release()
  expect(await held).toEqual(allOk)
  expect(await times(512, () => send())).toEqual(allOk)
})

test('the bodies in progress are limited to 16 MiB, and a refused one holds nothing', async () => {
  const { send, state, release } = setUp()
  const body = Buffer.alloc(2 * 1024 * 1024)
  expect(await send({ body: Buffer.alloc(body.length + 1) })).toBe(413)
  const held = times(8, () => send({ body }))
  await expect.poll(() => state.requests).toBe(8)
  expect(await send({ body: Buffer.alloc(1) })).toBe(429)
  release()
  expect(await held).toEqual(allOk)
  expect(await times(8, () => send({ body }))).toEqual(allOk)
})

test('requests that wait for a starting broker count too, and get nothing from its cache', async () => {
  const { send, state, release } = setUp()
  state.isOpen = false
  const held = times(512, () => send())
  expect(await send({ url: '/schemas/ids/1' })).toBe(429)
  expect(state.requests).toBe(0)
  state.isOpen = true
  release()
  expect(await held).toEqual(allOk)
})

test('64 logins are checked at a time, and requests with the same one share its check', async () => {
  const { send, state, release } = setUp(true)
  const held = times(128, i => send({ token: 1 + (i % 64) }))
  expect(await send({ token: 65 })).toBe(429)
  expect(state.checks).toBe(64)
  release()
  expect(await held).toEqual(allOk)
  expect(await send({ token: 65 })).toBe(200)
})

test('an IPv6 address is passed on in the form from which ACLs take the host', async () => {
  const { send, state, release } = setUp()
  release()
  await send()
  expect(state.remoteAddress).toBe('[::1]:50000')
})

test('a token is remembered only until it expires', async () => {
  const { send, state, release } = setUp(true)
  release()
  const request = { url: '/schemas/ids/1', token: 5_000 }
  expect([await send(request), await send(request), state.checks]).toEqual([200, 200, 1])
  state.nowMs = 5_000
  expect(await send(request)).toBe(401)
})
