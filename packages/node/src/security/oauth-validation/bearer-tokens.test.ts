// Validation of OAuth bearer tokens, both genuine and forged.

import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from 'jose'
import { expect, test, vi } from 'vitest'
import { bearerTokensOf } from './bearer-tokens.ts'

const directory = temporaryDirectory()
const path = join(directory, 'keys.json')
const [issuer, stranger] = await Promise.all([generateKeyPair('ES256'), generateKeyPair('ES256')])
writeFileSync(path, JSON.stringify({ keys: [await exportJWK(issuer.publicKey)] }))

const nowMs = 1_800_000_000_000
const config = {
  'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(path).href,
  'sasl.oauthbearer.expected.issuer': 'https://issuer.example',
  'sasl.oauthbearer.expected.audience': 'klamm',
}

function checking(more: Readonly<Record<string, string>> = {}) {
  return bearerTokensOf(new Map(Object.entries({ ...config, ...more })), 'X', silentLogger)
}

function claims({ sub = 'alice', aud = 'klamm', iss = 'https://issuer.example', inSeconds = 60 }) {
  const exp = nowMs / 1_000 + inSeconds
  return { sub, aud, iss, exp }
}

function signed(given: Parameters<typeof claims>[0] = {}, key = issuer.privateKey) {
  return new SignJWT(claims(given)).setProtectedHeader({ alg: 'ES256' }).sign(key)
}

test('a token authenticates its subject until it expires, allowing for clock skew', async () => {
  expect(await checking()(await signed(), nowMs)).toEqual({ user: 'alice', validMs: 90_000 })
  const late = await signed({ inSeconds: -29 })
  expect(await checking()(late, nowMs)).toEqual({ user: 'alice', validMs: 1_000 })
})

test.each([
  ['signed with an unknown key', () => signed({}, stranger.privateKey), 'signature'],
  ['without a signature', async () => new UnsecuredJWT(claims({})).encode(), 'alg'],
  ['for another audience', () => signed({ aud: 'mail' }), 'aud'],
  ['from another issuer', () => signed({ iss: 'https://other.example' }), 'iss'],
  ['that has expired', () => signed({ inSeconds: -31 }), 'exp'],
  ['with an empty subject', () => signed({ sub: '' }), ''],
  ['that is not a JWT', async () => 'abc.def.ghi', 'invalid'],
])('a token %s is rejected, and the reason is logged', async (_what, token, reason) => {
  const warn = vi.fn()
  const check = bearerTokensOf(new Map(Object.entries(config)), 'X', { ...silentLogger, warn })
  const text = await token()
  expect(await check(text, nowMs)).toBeUndefined()
  const said = JSON.stringify(warn.mock.calls)
  expect(said).toContain(reason)
  for (const part of text.split('.')) if (part !== '') expect(said).not.toContain(part)
})

test('uses cached keys while the issuer is down, and rejects an oversized key set', async () => {
  let answer: Buffer | undefined = readFileSync(path)
  let asked = 0
  const server = createServer((_request, response) => {
    asked += 1
    if (answer === undefined) response.destroy()
    else response.end(answer)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const url = `http://127.0.0.1:${port}/keys`
  const remote = {
    'sasl.oauthbearer.jwks.endpoint.url': url,
    'sasl.oauthbearer.jwks.endpoint.refresh.ms': '1000',
  }
  const check = checking(remote)
  expect(await check(await signed(), nowMs)).toMatchObject({ user: 'alice' })
  answer = undefined
  expect(await check(await signed(), nowMs + 1_000)).toMatchObject({ user: 'alice' })
  while (asked < 2) await new Promise(resolve => setImmediate(resolve))
  expect(await check(await signed(), nowMs + 1_001)).toMatchObject({ user: 'alice' })
  answer = Buffer.concat([readFileSync(path), Buffer.alloc(2 * 1024 * 1024, ' ')])
  expect(await checking(remote)(await signed(), nowMs)).toBeUndefined()
  server.close()
  server.closeAllConnections()
})

test.each([
  [{ 'sasl.oauthbearer.expected.audience': '' }, 'tokens of any audience would be accepted'],
  [{ 'sasl.oauthbearer.jwks.endpoint.url': '' }, 'must be set to the URL of the issuer'],
  [{ 'sasl.oauthbearer.jwks.endpoint.url': 'http://issuer.example' }, 'must use https'],
] as [Record<string, string>, string][])('%j is rejected at startup', (more, reason) => {
  expect(() => checking(more)).toThrow(reason)
})
