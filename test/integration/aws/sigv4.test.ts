// Tests the SigV4 verifier against AWS's own signer. It must accept every signed request, and
// reject every request that was altered after signing.

import { createHash, createHmac } from 'node:crypto'
import { type SignedRequest, signConnect, verifyRequest } from '@klamm/node/iam'
import { SignatureV4 } from '@smithy/signature-v4'
import * as fc from 'fast-check'
import { afterAll, expect, test } from 'vitest'
import { credentials, guardAws, region } from './guard.ts'

const aws = await guardAws()
afterAll(() => aws[Symbol.asyncDispose]())

const nowMs = Date.UTC(2026, 0, 2, 23, 59, 59)
const keys = new Map([[credentials.accessKeyId, { ...credentials, user: 'admin' }]])
const options = { keys, services: ['kafka'], nowMs }
const arn = encodeURIComponent('arn:aws:kafka:eu-central-1:000000000000:cluster/a/b-1')

class Sha256 {
  readonly #hash
  constructor(key?: unknown) {
    this.#hash = key === undefined ? createHash('sha256') : createHmac('sha256', key as string)
  }
  update(data: unknown): void {
    this.#hash.update(data as string)
  }
  async digest(): Promise<Uint8Array> {
    return this.#hash.digest()
  }
}

interface Input {
  readonly path?: string
  readonly query?: Record<string, string | string[]>
  readonly headers?: Record<string, string>
  readonly body?: Uint8Array
  readonly service?: string
  readonly credentials?: typeof credentials & { readonly sessionToken?: string }
  /** Presigns the URL, for this many seconds. */
  readonly expiresIn?: number
}

async function signed(input: Input = {}): Promise<SignedRequest> {
  const { path = `/v1/clusters/${arn}`, query = {}, body, service = 'kafka', expiresIn } = input
  const signing = { service, region, credentials: input.credentials ?? credentials }
  const signer = new SignatureV4({ ...signing, sha256: Sha256 })
  const headers = { host: '127.0.0.1:4566', ...input.headers }
  const request = { method: 'GET', protocol: 'http:', hostname: '', path, query, headers, body }
  const signingDate = new Date(nowMs)
  const result = await (expiresIn === undefined
    ? signer.sign(request, { signingDate })
    : signer.presign(request, { signingDate, expiresIn }))
  const pairs = Object.entries(result.query ?? {}).flatMap(([name, values]) =>
    [values ?? ''].flat().map(value => `${encodeURIComponent(name)}=${encodeURIComponent(value)}`),
  )
  return { method: 'GET', target: `${path}?${pairs.join('&')}`, headers: result.headers, body }
}

test('accepts any request that AWS signs, with an Authorization header or a presigned URL', async () => {
  const text = fc.string({ unit: fc.constantFrom(..."aZ0 -_.~!*'()%+&=?/:é😀") })
  const segment = text.map(each => `x${encodeURIComponent(each)}`)
  const input = fc.record(
    {
      path: fc.array(segment, { maxLength: 3 }).map(segments => `/${segments.join('/')}`),
      query: fc.dictionary(text, fc.oneof(text, fc.array(text, { minLength: 1 })), { maxKeys: 4 }),
      headers: fc.record({ 'x-note': fc.string({ unit: fc.constantFrom(...'a ,\t') }) }),
      body: fc.uint8Array(),
      expiresIn: fc.constantFrom(1, 0.25, 900),
      credentials: fc.constant({ ...credentials, sessionToken: 'a/session+token==' }),
    },
    { requiredKeys: [] },
  )
  await fc.assert(
    fc.asyncProperty(input, async each => {
      const validMs = (each.expiresIn ?? 900) * 1_000
      const { accessKeyId } = credentials
      const expected = { isValid: true, accessKeyId, user: 'admin', region, validMs }
      expect(verifyRequest(await signed(each), options)).toEqual(expected)
    }),
  )
})

test.each<[string, (request: SignedRequest) => Partial<SignedRequest>]>([
  ['method', () => ({ method: 'DELETE' })],
  ['path', ({ target }) => ({ target: target.replace('b-1', 'b-2') })],
  ['encoding of the path', ({ target }) => ({ target: target.replace('%2F', '/') })],
  ['query', ({ target }) => ({ target: `${target}&currentVersion=2` })],
  ['host', ({ headers }) => ({ headers: { ...headers, host: '127.0.0.1:4567' } })],
  ['body', () => ({ body: Buffer.from('{}') })],
])('rejects a request whose %s was changed after signing', async (_what, altered) => {
  for (const request of [await signed(), await signed({ expiresIn: 900 })]) {
    const result = verifyRequest({ ...request, ...altered(request) }, options)
    expect(result).toMatchObject({ problem: 'invalid' })
  }
})

test('an unknown key and a wrong secret get the same result', async () => {
  const results = []
  for (const other of [
    { secretAccessKey: 'wrong' },
    { accessKeyId: 'UNKNOWN' },
    // The secret with which the verifier computes the signature of an unknown key.
    { accessKeyId: 'UNKNOWN', secretAccessKey: '' },
  ]) {
    const request = await signed({ credentials: { ...credentials, ...other } })
    results.push(JSON.stringify(verifyRequest(request, options)))
  }
  expect([...new Set(results)]).toEqual([expect.stringContaining('"problem":"invalid"')])
})

test.each([
  [undefined, 899_999, 1],
  [undefined, 900_000, undefined],
  [undefined, -300_000, 1_200_000],
  [undefined, -300_001, undefined],
  [60, 59_000, 1_000],
  [60, 60_000, undefined],
  [86_400, 900_000, undefined],
])('X-Amz-Expires %s, age %d ms: valid for %s more ms', async (expiresIn, ageMs, validMs) => {
  const request = await signed(expiresIn === undefined ? {} : { expiresIn })
  const result = verifyRequest(request, { ...options, nowMs: nowMs + ageMs })
  expect(result).toMatchObject(validMs === undefined ? { problem: 'expired' } : { validMs })
})

test.each([
  ['AWS4-HMAC-SHA256', 'AWS4-ECDSA-P256-SHA256', 'the algorithm must be'],
  ['/kafka/', '/s3/', 'scoped to the service kafka'],
  ['/20260102/', '/20260103/', 'date must match X-Amz-Date'],
  ['/aws4_request', '', 'KEY/DATE/REGION/SERVICE'],
  ['host;', '', 'must include host'],
  [';x-amz-target', '', 'must include host and x-amz-target'],
  ['host;', 'host;host;', 'must not repeat'],
  ['Signature=', 'Signature=é', '64 hex digits'],
])('an Authorization header with %s replaced by %j is malformed', async (from, to, message) => {
  const request = await signed({ headers: { 'x-amz-target': 'Service.Operation' } })
  const authorization = `${request.headers.authorization}`.replace(from, to)
  const headers = { ...request.headers, authorization }
  expect(verifyRequest({ ...request, headers }, options)).toEqual({
    isValid: false,
    problem: 'malformed',
    message: expect.stringContaining(message),
  })
})

test('a request must have exactly one signature', async () => {
  const [header, url] = [await signed(), await signed({ expiresIn: 1 })]
  const problems = [
    { ...header, headers: url.headers },
    { ...header, target: url.target },
    { ...url, target: `${url.target}&X-Amz-Expires=900` },
  ].map(request => verifyRequest(request, options))
  const expected = ['unsigned', 'malformed', 'malformed']
  expect(problems).toMatchObject(expected.map(problem => ({ problem })))
})

test('Klamm signs a connect request exactly as AWS does', async () => {
  const temporary = { ...credentials, sessionToken: 'a/session+token==' }
  const { host, query } = signConnect({ ...temporary, region, nowMs })
  const { target } = await signed({
    path: '/',
    query: { Action: 'kafka-cluster:Connect' },
    headers: { host },
    service: 'kafka-cluster',
    credentials: temporary,
    expiresIn: 900,
  })
  expect([...query].sort()).toEqual([...new URLSearchParams(target.slice(1))].sort())
})
