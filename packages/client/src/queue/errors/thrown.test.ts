import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { errorFields, errorText, errorWith, stackText } from './thrown.ts'

const stackOf = (thrown: unknown): string => stackText(errorFields(thrown))
const fail = (): never => {
  throw new Error('a trap')
}

test('the stack has the frames, codes, causes and inner errors', () => {
  const refused = Object.assign(new Error('refused'), {
    code: 'ECONNREFUSED',
    config: { token: 'secret' },
  })
  const thrown = new TypeError('fetch failed', { cause: new AggregateError([refused, 'plain']) })
  const stack = stackOf(thrown)
  expect(stack.split('\n').filter(line => !/^ +at /.test(line))).toEqual([
    'TypeError: fetch failed',
    'Caused by: AggregateError: ',
    '  errors[0]: Error: refused',
    '      code: ECONNREFUSED',
    '  errors[1]: plain',
  ])
  expect(stack).toContain('thrown.test.ts')
  expect(stackOf(errorWith(structuredClone(errorFields(thrown))))).toBe(stack)
})

const circular: Record<string, unknown> = { status: 503 }
circular.self = circular
const ownCause = new Error('again')
ownCause.cause = ownCause
const revoked = Proxy.revocable({}, {})
revoked.revoke()
const getter = { get: fail, enumerable: true }

test.each<[string, () => unknown, string]>([
  ['null', () => null, 'null'],
  ['undefined', () => undefined, 'undefined'],
  ['a string', () => 'no luck', 'no luck'],
  ['a bigint', () => 5n, '5n'],
  ['a symbol', () => Symbol('s'), 'Symbol(s)'],
  ['an object', () => ({ status: 503 }), '{"status":503}'],
  ['a map', () => new Map([[1, 2]]), 'Map(1) { 1 => 2 }'],
  ['a circular object', () => circular, 'status: 503'],
  ['its own cause', () => ownCause, 'again'],
  ['a revoked proxy', () => revoked.proxy, 'Revoked'],
  ['an error of another realm', () => runInNewContext('new RangeError("far")'), 'RangeError: far'],
  [
    'an error whose getters throw',
    () =>
      Object.defineProperties(new Error(), {
        stack: getter,
        message: getter,
        cause: getter,
        code: getter,
      }),
    'unreadable message',
  ],
])('%s is described', (_, thrown, text) => {
  expect(errorText(errorFields(thrown()))).toContain(text)
  expect(stackOf(thrown())).toContain(text)
})

test('a huge message, a long chain and many inner errors stay within the limit', () => {
  const huge = 'x'.repeat(5_000_000)
  const stack = stackOf(new Error(huge, { cause: new Error('the root') }))
  expect(stack).toMatch(/thrown\.test\.ts.*Caused by: Error: the root/s)
  let chain: unknown = huge
  for (let i = 0; i < 1_000; i++)
    chain = new AggregateError(Array(1_000).fill(chain), '', { cause: chain })
  for (const text of [stack, stackOf(chain), stackOf(huge)])
    expect(text.length).toBeLessThanOrEqual(8_000)
})
