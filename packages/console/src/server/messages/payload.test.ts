import { unpack } from 'msgpackr'
import { expect, test } from 'vitest'
import { encode } from './payload.ts'

const asMsgpack = (text: string) => unpack(encode({ format: 'msgpack', text }, 'value'))

test('MessagePack gets the integers that were typed', () => {
  expect(asMsgpack('{"ids":[9007199254740993,-1152921504606847000,1.5]}')).toEqual({
    ids: [9007199254740993n, -1152921504606847000n, 1.5],
  })
})

test('a number that MessagePack would round is refused', () => {
  for (const text of ['18446744073709551617', '1e999', '0.1234567890123456789012']) {
    expect(() => asMsgpack(text)).toThrow('value must be JSON that MessagePack can hold')
  }
})

test.for(['json', 'msgpack'] as const)('an error for %s has only the position', format => {
  expect(() => encode({ format, text: '{"a":hunter2}' }, 'value')).toThrow(
    /^value must be valid JSON: invalid JSON at position 5$/,
  )
})
