// Key rotation with a JWKS file and a JWKS endpoint. Each check receives the time as an argument.

import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { ConfigError, silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { expect, onTestFinished, test, vi } from 'vitest'
import { bearerTokensOf } from './bearer-tokens.ts'

const directory = temporaryDirectory()

const startMs = 1_800_000_000_000

async function signingKey(kid?: string) {
  const { publicKey, privateKey } = await generateKeyPair('ES256')
  const claims = { sub: 'alice', aud: 'klamm', iss: 'issuer', exp: startMs / 1_000 + 86_400 }
  const id = kid === undefined ? {} : { kid }
  const token = new SignJWT(claims).setProtectedHeader({ alg: 'ES256', ...id }).sign(privateKey)
  return { jwk: { ...(await exportJWK(publicKey)), ...id }, token: await token }
}

type Key = Awaited<ReturnType<typeof signingKey>>

const [old, next, unknown] = [await signingKey('1'), await signingKey('2'), await signingKey('3')]
const setOf = (...keys: Key[]): string => JSON.stringify({ keys: keys.map(({ jwk }) => jwk) })

function checking(url: string, timing: Readonly<Record<string, number>> = {}) {
  const config = new Map([
    ['sasl.oauthbearer.jwks.endpoint.url', url],
    ['sasl.oauthbearer.expected.issuer', 'issuer'],
    ['sasl.oauthbearer.expected.audience', 'klamm'],
  ])
  for (const [key, ms] of Object.entries(timing)) {
    config.set(`sasl.oauthbearer.jwks.endpoint.${key}.ms`, `${ms}`)
  }
  const warn = vi.fn()
  const check = bearerTokensOf(config, 'X', { ...silentLogger, warn })
  const accepts = async ({ token }: Key, afterMs = 0) => !!(await check(token, startMs + afterMs))
  return { accepts, warn }
}

async function issuing(body: string) {
  const issuer = { body, status: 200, requests: 0, url: '' }
  const server = createServer((_request, response) => {
    issuer.requests += 1
    response.writeHead(issuer.status).end(issuer.body)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  issuer.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/keys`
  return issuer
}

test('a file is reloaded, and a half-written or missing one keeps the previous keys', async () => {
  const path = join(directory, 'keys.json')
  writeFileSync(path, `\ufeff${setOf(old)}`)
  const { accepts, warn } = checking(pathToFileURL(path).href)
  writeFileSync(path, setOf(next).slice(0, 50))
  expect([await accepts(old), await accepts(old)]).toEqual([true, true])
  expect(warn).toHaveBeenCalledOnce()
  rmSync(path)
  expect(await accepts(old)).toBe(true)
  writeFileSync(path, setOf(next))
  expect([await accepts(old), await accepts(next)]).toEqual([false, true])
  writeFileSync(path, setOf())
  expect(await accepts(next)).toBe(false)
})

test('startup fails if the file is not a valid key set', () => {
  const path = join(directory, 'other.json')
  writeFileSync(path, '{"keys": 1')
  expect(() => checking(pathToFileURL(path).href)).toThrow(ConfigError)
})

test('a new remote key is accepted immediately, with one fetch for concurrent logins', async () => {
  const issuer = await issuing(setOf(old))
  const { accepts } = checking(issuer.url)
  expect(await accepts(old)).toBe(true)
  issuer.body = setOf(old, next)
  expect(await Promise.all([accepts(next), accepts(next)])).toEqual([true, true])
  expect(issuer.requests).toBe(2)
})

test('keys without ids are rotated too', async () => {
  const [first, second] = [await signingKey(), await signingKey()]
  const issuer = await issuing(setOf(first))
  const { accepts } = checking(issuer.url)
  expect(await accepts(first)).toBe(true)
  issuer.body = setOf(first, second)
  expect([await accepts(second), await accepts(first)]).toEqual([true, true])
  expect(await accepts(await signingKey())).toBe(false)
})

test('a removed remote key is rejected from the first login after the refresh interval', async () => {
  const issuer = await issuing(setOf(old, next))
  const { accepts } = checking(issuer.url, { refresh: 5_000 })
  expect(await accepts(old)).toBe(true)
  issuer.body = setOf(next)
  expect([await accepts(old, 4_999), await accepts(old, 5_000)]).toEqual([true, false])
  expect(issuer.requests).toBe(2)
})

test('unknown key ids cause fetches with the configured backoff', async () => {
  const issuer = await issuing(setOf(old))
  const { accepts } = checking(issuer.url, { 'retry.backoff': 200, 'retry.backoff.max': 1_000 })
  await accepts(old)
  const fetchedAt: number[] = []
  for (let ms = 0; ms < 4_000; ms += 50) {
    const before = issuer.requests
    expect(await accepts(unknown, ms)).toBe(false)
    if (issuer.requests > before) fetchedAt.push(ms)
  }
  expect(fetchedAt).toEqual([0, 200, 600, 1_400, 2_400, 3_400])
  issuer.body = setOf(next)
  expect(await accepts(next, 4_400)).toBe(true)
})

test('an issuer that fails is retried with backoff', async () => {
  const issuer = await issuing(setOf(old))
  issuer.status = 503
  const { accepts } = checking(issuer.url)
  for (let ms = 0; ms < 1_000; ms += 50) expect(await accepts(old, ms)).toBe(false)
  expect(issuer.requests).toBe(4)
  issuer.status = 200
  expect(await accepts(old, 1_500)).toBe(true)
})

test('credentials in the URL of the endpoint are ignored, and never logged', async () => {
  const issuer = await issuing(setOf(old))
  const { accepts, warn } = checking(issuer.url.replace('//', '//user:hunter2@'))
  expect(await accepts(old)).toBe(true)
  expect(warn).not.toHaveBeenCalled()
})
