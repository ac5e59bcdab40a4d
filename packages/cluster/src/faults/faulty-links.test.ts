// Delivery of data between brokers while network faults are injected.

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

/** Broker 1 connects through `FaultyLinks`; broker 2 echoes everything that it receives. */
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

test('a cut link holds back all data, and delivers it once the link is healed', async () => {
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

test('a slow link delays data in both directions and preserves its order', async () => {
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

test('lost data arrives after a retransmission delay and blocks the data behind it', async () => {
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

test('the first fault closes the connections that were opened before it', async () => {
  const { clock, links, connect } = await twoBrokers()
  const { stream, state } = await connect()
  say(stream, 'a')
  links.fault = { ...noLinkFault, isCut: true }
  await turns(clock)
  expect(state.isClosed).toBe(true)
})
