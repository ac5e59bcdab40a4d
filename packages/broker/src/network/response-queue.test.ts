// The order in which responses are sent.

import { InvariantError } from '@klamm/base'
import { expect, test } from 'vitest'
import { ResponseQueue } from './response-queue.ts'

function queueOf(ordered: boolean) {
  const sent: number[] = []
  const finished: string[] = []
  const queue = new ResponseQueue<string>({
    ordered,
    send: chunks => sent.push(chunks[0]?.[0] ?? -1),
    finished: request => finished.push(request),
  })
  return { queue, sent, finished }
}

const bytes = (n: number): Uint8Array[] => [Uint8Array.of(n, 0, 0)]

test('sends responses in the order of their requests', () => {
  const { queue, sent } = queueOf(true)
  const [first, second, third] = [queue.enter('a'), queue.enter('b'), queue.enter('c')]
  queue.settle(third, bytes(3))
  queue.settle(second, bytes(2))
  expect(sent).toEqual([])
  expect(queue).toMatchObject({ size: 3, bytes: 6 })
  queue.settle(first, bytes(1))
  expect(sent).toEqual([1, 2, 3])
  expect(queue).toMatchObject({ size: 0, bytes: 0 })
})

test('a request without a response holds its place and sends nothing', () => {
  const { queue, sent, finished } = queueOf(true)
  const [first, second] = [queue.enter('first'), queue.enter('second')]
  queue.settle(second, bytes(2))
  expect(finished).toEqual([])
  queue.settle(first, undefined)
  expect(sent).toEqual([2])
  expect(finished).toEqual(['first', 'second'])
})

test('between brokers, sends each response as soon as it is ready', () => {
  const { queue, sent } = queueOf(false)
  const [first, second] = [queue.enter('a'), queue.enter('b')]
  queue.settle(second, bytes(2))
  expect(sent).toEqual([2])
  queue.settle(first, undefined)
  expect(queue).toMatchObject({ size: 0, bytes: 0 })
})

test('discards the responses of a closed connection', () => {
  const { queue, sent } = queueOf(true)
  const [first, second] = [queue.enter('a'), queue.enter('b')]
  queue.settle(second, bytes(2))
  queue.discard()
  expect(queue).toMatchObject({ size: 0, bytes: 0 })
  queue.settle(first, bytes(1))
  expect(sent).toEqual([])
})

test('a second response to the same request throws an InvariantError', () => {
  const { queue } = queueOf(true)
  const slot = queue.enter('a')
  queue.settle(slot, bytes(1))
  expect(() => queue.settle(slot, bytes(1))).toThrow(InvariantError)
})
