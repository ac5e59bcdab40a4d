import { silentLogger } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { OriginalWatch } from './original-watch.ts'

/** Starts a moved disk. Its original answers after `answerTurn` turns of the event loop. */
async function start(turnMs: number, answerTurn: number) {
  let nowMs = 0
  const timers = new Set<{ atMs: number; run: () => void }>()
  const clock = {
    wallMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimer(ms: number, run: () => void) {
      const timer = { atMs: nowMs + ms, run }
      timers.add(timer)
      return { cancel: () => timers.delete(timer) }
    },
  }
  const answer = Promise.withResolvers()
  const peers = {
    idTaken: new AbortController().signal,
    moves: { opened: () => [] },
    findOwnId(_: unknown, signal: AbortSignal) {
      signal.addEventListener('abort', () => answer.resolve('silent'))
      return answer.promise
    },
  }
  const moves = [{ from: { kind: 'tcp', host: 'old', port: 1 }, atMs: 0, others: [] }]
  let outcome: string | undefined
  new OriginalWatch({ brokerId: 1, peers, clock, log: silentLogger } as never)
    .beforeStart({} as never, { get: () => moves } as never)
    .then(() => 'started', String)
    .then(text => {
      outcome = text
    })
  for (let turn = 1; outcome === undefined; turn++) {
    nowMs += turnMs
    for (const timer of [...timers]) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run()
    if (turn === answerTurn) answer.resolve({ token: 'original', ageMs: 86_400_000 })
    await new Promise(setImmediate)
  }
  return { outcome, nowMs }
}

test('a copy that is short of CPU hears its original before it starts', async () => {
  expect((await start(250, 12)).outcome).toContain('another instance has this id')
})

test('a silent address delays a start by a second, and a starved one for a limited time', async () => {
  expect(await start(10, -1)).toEqual({ outcome: 'started', nowMs: 1_000 })
  expect(await start(500, -1)).toEqual({ outcome: 'started', nowMs: 20_000 })
})
