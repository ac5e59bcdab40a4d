// What is on its way between brokers while their links are ill.

import { type ByteStream, LocalNetwork } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { noLinkFault } from './fault.ts'
import { FaultyLinks } from './faulty-links.ts'

const address = { kind: 'peer', brokerId: 2 } as const

async function turns(clock: TestClock): Promise<void> {
  for (let i = 0; i < 12; i++) {
    clock.advance(0)
    await new Promise(resolve => setImmediate(resolve))
  }
}

/** Broker 1 has ill links, broker 2 says everything back that it hears. */
async function twoBrokers() {
  const clock = new TestClock()
  const network = new LocalNetwork(clock)
  const links = new FaultyLinks(network, clock)
  const heard: string[] = []
  await network.listen(address, stream => {
    stream.handle({
      onData: chunk => {
        heard.push(text(chunk))
        stream.write([chunk])
      },
      onClose() {},
    })
  })
  const connect = async () => {
    const connecting = links.connect(address)
    await turns(clock)
    const stream = await connecting
    const answers: string[] = []
    const state = { isClosed: false }
    stream.handle({
      onData: chunk => answers.push(text(chunk)),
      onClose: () => {
        state.isClosed = true
      },
    })
    return { stream, answers, state }
  }
  return { clock, links, heard, connect }
}

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
const say = (stream: ByteStream, words: string): boolean => {
  return stream.write([new TextEncoder().encode(words)])
}

test('while a link is cut nothing goes and nothing comes; afterwards all of it does', async () => {
  const { clock, links, heard, connect } = await twoBrokers()
  links.fault = { ...noLinkFault, delayMs: 1 }
  links.fault = noLinkFault
  const { stream, answers } = await connect()
  say(stream, 'a')
  await turns(clock)
  expect([heard, answers]).toEqual([['a'], ['a']])
  links.fault = { ...noLinkFault, isCut: true }
  say(stream, 'b')
  say(stream, 'c')
  clock.advance(10_000)
  await turns(clock)
  expect([heard, answers]).toEqual([['a'], ['a']])
  expect(stream.queuedBytes).toBe(2)
  links.fault = noLinkFault
  await turns(clock)
  expect(heard.join('')).toBe('abc')
  expect(answers.join('')).toBe('abc')
  expect(stream.queuedBytes).toBe(0)
})

test('what is slow takes its time each way, and keeps its order', async () => {
  const { clock, links, heard, connect } = await twoBrokers()
  links.fault = { ...noLinkFault, delayMs: 100 }
  const { stream, answers } = await connect()
  say(stream, 'a')
  clock.advance(50)
  say(stream, 'b')
  clock.advance(49)
  await turns(clock)
  expect(heard).toEqual([])
  clock.advance(1)
  await turns(clock)
  expect(heard).toEqual(['a'])
  clock.advance(100)
  await turns(clock)
  expect([heard, answers]).toEqual([['a', 'b'], ['a']])
  clock.advance(100)
  await turns(clock)
  expect(answers).toEqual(['a', 'b'])
  expect(clock.pendingTimers).toBe(0)
})

test('what is lost comes later, and everything behind it waits', async () => {
  const { clock, links, heard, connect } = await twoBrokers()
  links.fault = { ...noLinkFault, lostShare: 0.5 }
  const { stream } = await connect()
  for (const words of ['a', 'b', 'c']) say(stream, words)
  await turns(clock)
  expect(heard).toEqual(['a'])
  clock.advance(199)
  await turns(clock)
  expect(heard).toEqual(['a'])
  clock.advance(1)
  await turns(clock)
  expect(heard.join('')).toBe('abc')
})

test('connections from before the first fault are made anew', async () => {
  const { clock, links, connect } = await twoBrokers()
  const { stream, state } = await connect()
  say(stream, 'a')
  links.fault = { ...noLinkFault, isCut: true }
  await turns(clock)
  expect(state.isClosed).toBe(true)
})
