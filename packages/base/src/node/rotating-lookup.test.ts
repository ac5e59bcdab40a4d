// Tests DNS lookups of host names that have several addresses.

import { expect, test } from 'vitest'
import { rotatingLookup } from './rotating-lookup.ts'

const addresses = ['10.0.0.1', '10.0.0.2', 'fd00::3'].map(address => {
  return { address, family: address.includes(':') ? 6 : 4 }
})

test('each lookup returns all addresses of the name, starting with the next one', () => {
  const lookup = rotatingLookup((name, options, done) => {
    expect(options).toEqual({ all: true, family: 0 })
    done(null, name === 'one' ? addresses.slice(0, 1) : addresses)
  })
  const seen: unknown[] = []
  for (const name of ['many', 'one', 'many', 'one', 'many', 'many']) {
    lookup(name, { all: true, family: 0 }, (_error, found) => {
      if (Array.isArray(found)) seen.push(found.map(({ address }) => address))
    })
  }
  expect(seen).toEqual([
    ['10.0.0.1', '10.0.0.2', 'fd00::3'],
    ['10.0.0.1'],
    ['10.0.0.2', 'fd00::3', '10.0.0.1'],
    ['10.0.0.1'],
    ['fd00::3', '10.0.0.1', '10.0.0.2'],
    ['10.0.0.1', '10.0.0.2', 'fd00::3'],
  ])
})

test('returns a single address unless `all` is set, and fails for an unknown name', () => {
  const unknown = new Error('ENOTFOUND')
  const lookup = rotatingLookup((name, _options, done) => {
    if (name === 'many') done(null, addresses)
    else done(unknown, [])
  })
  const seen: unknown[] = []
  lookup('many', {}, (...result) => seen.push(result))
  lookup('many', {}, (...result) => seen.push(result))
  lookup('none', {}, (...result) => seen.push(result))
  expect(seen).toEqual([
    [null, '10.0.0.1', 4],
    [null, '10.0.0.2', 4],
    [unknown, []],
  ])
})
