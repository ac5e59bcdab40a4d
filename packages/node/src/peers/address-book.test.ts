// Which of a broker's addresses is tried next.

import type { Address } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { AddressBook } from './address-book.ts'

const at = (host: string): Address => ({ kind: 'tcp', host, port: 1 })

function setUp() {
  const registered = new Map([[1, at('registered')]])
  const configured = new Map([[1, at('configured')]])
  const book = new AddressBook({ registered: id => registered.get(id), configured })
  const fail = () => {
    const address = book.find(1) as Address & { host: string }
    book.failed(1, address)
    return address.host
  }
  return { book, registered, fail }
}

test('failed attempts take turns, so that a learned address survives a network fault', () => {
  const { book, fail } = setUp()
  book.learn(1, at('new'))
  expect([fail(), fail(), fail(), fail()]).toEqual(['new', 'registered', 'configured', 'new'])
})

test('an attempt that was under way when a new address was learned does not count against it', () => {
  const { book } = setUp()
  book.learn(1, at('new'))
  book.failed(1, at('registered'))
  expect(book.find(1)).toEqual(at('new'))
})

test('a new registration is tried before what was learned earlier', () => {
  const { book, registered, fail } = setUp()
  book.learn(1, at('old'))
  registered.set(1, at('moved'))
  expect([fail(), fail(), fail()]).toEqual(['moved', 'configured', 'old'])
})

test("a third broker's report is tried, but does not replace what was learned", () => {
  const { book, fail } = setUp()
  book.learn(1, at('new'))
  book.report(1, at('old'))
  expect([fail(), fail(), fail(), fail()]).toEqual(['new', 'old', 'registered', 'configured'])
})

test('forgets the oldest of many brokers', () => {
  const { book } = setUp()
  for (let id = 2; id < 1_003; id++) book.learn(id, at(`${id}`))
  expect([book.find(2), book.find(3)]).toEqual([undefined, at('3')])
})
