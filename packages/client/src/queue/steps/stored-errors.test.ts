import { expect, test, vi } from 'vitest'
import { KafkaError } from '../../errors.ts'
import { UnrecoverableError } from '../errors/errors.ts'
import { RetryAfterError } from '../errors/retry-after.ts'
import { errorFields, errorWith } from '../errors/thrown.ts'
import type { ErrorList } from '../types/replay-types.ts'
import { restoreError, storeError, warnOfLostParts } from './stored-errors.ts'

function copied<T>(thrown: T, errors?: ErrorList): T {
  return restoreError(storeError(thrown, errors), errors) as T
}

const namesake = () => class APIError extends Error {}

test('a class is found by its key, also in another build, a subclass, a cause and a list', () => {
  const build = () => ({ A: namesake(), B: namesake() })
  const [before, after] = [build(), build()]
  class Sub extends before.B {}
  const thrown = new AggregateError([new before.A(), new Sub()], 'all', { cause: new before.B() })
  const ofChild = JSON.stringify({ error: errorFields(errorWith(errorFields(thrown, before))) })
  for (const text of [storeError(thrown, before), ofChild]) {
    const copy = restoreError(text, after) as AggregateError
    const classes = [copy, ...copy.errors, copy.cause].map(each => each.constructor)
    expect(classes).toEqual([AggregateError, after.A, after.B, after.B])
  }
  expect(copied(new Sub()).constructor).toBe(Error)
})

test.each([
  new TypeError('a', { cause: { code: 1 } }),
  new DOMException('b', 'TimeoutError'),
  new UnrecoverableError('c'),
  new RetryAfterError('3s'),
  new KafkaError('ERR_CONNECTION', 'd', { topic: 't' }),
])('$name needs no entry', thrown => {
  const copy = copied(thrown)
  expect(copy.constructor).toBe(thrown.constructor)
  expect(errorFields(copy)).toEqual(errorFields(thrown))
  expect(KafkaError.is(copy)).toBe(KafkaError.is(thrown))
  expect(JSON.parse(storeError(thrown)).lost).toEqual([])
})

test('a listed class keeps its fields, getters and methods, also if it is frozen', () => {
  class Declined extends Error {
    readonly #bank = 'north'
    readonly details = { card: 'visa', at: new Date(5), amounts: [1n, Number.NaN] }
    get bank(): string {
      return this.#bank
    }
    describe(): string {
      return `${this.bank} ${this.details.card}`
    }
  }
  Object.freeze(Object.assign(Declined.prototype, { name: 'Declined' }))
  const copy = copied(new Declined(), { Declined })
  expect([copy.describe(), { ...copy }]).toEqual(['north visa', { ...new Declined() }])
})

test.each([true, false])('no part of a request is stored (listed: %s)', isListed => {
  const [Http, secret] = [namesake(), 'hunter2']
  const response = { status: 402, data: { error: { code: 'poor' } } }
  const thrown = Object.assign(new Http('failed'), {
    config: { data: secret },
    response: { ...response, headers: { 'x-code': secret }, request: { path: secret } },
    raw: new Response(null, { status: 429, headers: { a: secret } }),
    command: { name: 'auth', args: [secret] },
    apiKey: secret,
    url: `https://a.example/?key=${secret}`,
    database: `postgres://me:${secret}@db`,
  })
  const text = storeError(thrown, isListed ? { Http } : {})
  expect(text).not.toContain(secret)
  expect(restoreError(text)).toMatchObject({ response, raw: { status: 429 } })
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  for (const step of ['pay', 'again']) warnOfLostParts(step, text)
  const named = `pay without: ${isListed ? '' : 'the class APIError, '}config, response.headers`
  expect(warn.mock.calls.map(([message]) => message)).toEqual([expect.stringContaining(named)])
})

test.each([undefined, null, 0, 'text', { code: '23505', rows: [1] }])('%j is kept', thrown => {
  expect(copied(thrown)).toEqual(thrown)
})

test('a huge, circular or unreadable error keeps its class and its code', () => {
  const [Big, long] = [namesake(), '\0'.repeat(50_000)]
  const many = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`k${i}`, long]))
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  const thrown = Object.assign(new Big(long), { proxy }, many, { code: 'E' })
  thrown.cause = thrown
  expect(storeError(thrown).length).toBeLessThan(16_001)
  const copy = copied(thrown, { Big })
  expect([copy.constructor, copy.code]).toEqual([Big, 'E'])
})

test('a thrown plain object keeps only the nested texts that classify it', () => {
  const thrown = { sent: { body: 'card=4242', type: 'charge' } }
  expect(copied(thrown)).toEqual({ sent: { type: 'charge' } })
})
