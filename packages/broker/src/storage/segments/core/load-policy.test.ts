// Runs the scripts of the load policy. Each offset is one batch of 100 bytes.
//
//   start [end=N] [max=BYTES]   a new reader, with its end offset and its size limit
//   miss at=N, hit at=N         a read has stopped there; prints the loads that start.
//                               `spare=BYTES` is the room for loads ahead; with `page`, a load
//                               first needs its index page
//   finish                      all loads end

import { runScript } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { type LoadedRange, nextLoad } from './load-policy.ts'

const batchBytes = 100

test('the policy for loads', () => {
  let [endOffset, maxBytes, loads] = [0, 0, [] as LoadedRange[]]
  runScript(new URL('./scripts/loads.txt', import.meta.url), command => {
    if (command.name === 'start') {
      endOffset = command.number('end', 1_000)
      maxBytes = command.number('max', 1_000)
      loads = []
      return 'ok'
    }
    if (command.name === 'finish') {
      loads = loads.map(load => ({ ...load, state: 'loaded' }))
      return 'ok'
    }
    if (command.name !== 'miss' && command.name !== 'hit') return command.unknown()
    const [offset, hasMissed] = [command.number('at'), command.name === 'miss']
    const state = command.boolean('page') ? 'page' : 'loading'
    const lines: string[] = []
    for (let spareBytes = command.number('spare', 1e6); ;) {
      const next = nextLoad({ offset, endOffset, maxBytes, hasMissed, loads, spareBytes })
      if (next === undefined) return lines.join('\n') || 'nothing'
      const { fromOffset: from, evicted, isReduced } = next
      const to = Math.min(endOffset, from + Math.max(1, Math.floor(next.maxBytes / batchBytes)))
      const sizeBytes = (to - from) * batchBytes
      loads = [...loads.filter(load => load !== evicted), { from, to, sizeBytes, state, isReduced }]
      spareBytes -= sizeBytes
      const notes = [
        next.isAhead ? 'ahead' : 'now',
        isReduced && 'reduced',
        evicted && `replaces [${evicted.from}, ${evicted.to})`,
      ]
      lines.push(`load [${from}, ${to}) ${notes.filter(Boolean).join(', ')}`)
    }
  })
})

test('a miss at the end offset is a bug of the caller', () => {
  const facts = { offset: 5, endOffset: 5, maxBytes: 1, hasMissed: true, loads: [], spareBytes: 0 }
  expect(() => nextLoad(facts)).toThrow('cannot miss')
})
