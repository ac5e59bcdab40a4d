// The invariants of a service's process on simulated hosts, and the bugs that they must catch.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import type { Effect, Event, Facts } from './events.ts'
import { Lifecycle, phases } from './lifecycle.ts'
import { nextRoles } from './ownership.ts'
import { Host } from './testing/host.ts'

const seedCount = 3_000

test('signals, exits and lost directories in every state break no invariant', () => {
  const struck = new Set<string>()
  for (const seed of seeds(seedCount)) {
    try {
      for (const each of new Host(seed).run().struck) struck.add(each)
    } catch (cause) {
      throw new Error(`seed ${seed}: ${cause}`, { cause })
    }
  }
  if (seeds(seedCount).length < seedCount) return
  const states = [...Object.keys(nextRoles).slice(1), ...phases.slice(0, -1)]
  const wanted = states.flatMap(state =>
    ['signal', 'exit', 'directoryLost'].map(fault => `${fault} ${state}`),
  )
  expect(wanted.filter(each => !struck.has(each))).toEqual([])
})

type Mutation = (event: Event, step: (event: Event) => Effect[]) => Effect[]

const matches = (value: object, part: object): boolean =>
  Object.entries(part).every(([key, each]) => Reflect.get(value, key) === each)

const ignores =
  (part: Partial<Event>): Mutation =>
  (event, step) =>
    matches(event, part) ? [] : step(event)

const misreads =
  (part: Partial<Event>, change: object): Mutation =>
  (event, step) =>
    step(matches(event, part) ? { ...event, ...change } : event)

const alters =
  (part: Partial<Effect>, change: object): Mutation =>
  (event, step) =>
    step(event).map(effect => (matches(effect, part) ? { ...effect, ...change } : effect))

const mutations: readonly [string, string, Mutation][] = [
  ['SVC-1', 'a follower starts a broker too', misreads({ kind: 'linked' }, { kind: 'locked' })],
  ['SVC-2', 'an old process never takes over', ignores({ kind: 'timer', name: 'seek' })],
  [
    'SVC-3',
    'the resources close under a job',
    (event, step) => [...step(event), ...step({ kind: 'stepEnded', step: 'jobs' })],
  ],
  ['SVC-3', 'requests are cut early', alters({ kind: 'timer', name: 'cut' }, { atMs: 0 })],
  ['SVC-4', 'a step that hangs has no limit', ignores({ kind: 'timer', name: 'phase' })],
  [
    'SVC-4',
    'a signal skips the hand-over',
    alters({ kind: 'announceExit' }, { kind: 'exitNow', code: 143 }),
  ],
  ['SVC-4', 'timeoutMs has no effect', ignores({ kind: 'timer', name: 'exit' })],
  ['SVC-5', 'data left behind exits with 1', alters({ kind: 'exitCode' }, { code: 1 })],
  ['SVC-5', 'a cut request is no failure', misreads({ kind: 'connectionsCut' }, { requests: 0 })],
  ['SVC-5', 'a stream is a failure', misreads({ kind: 'connectionsCut' }, { requests: 1 })],
  ['SVC-5', 'an unconfirmed result is no failure', ignores({ kind: 'resultsUnconfirmed' })],
  ['SVC-6', 'a lost directory goes unnoticed', ignores({ kind: 'directoryLost' })],
]

test.each(mutations)('%s catches that %s', (invariant, _, mutation) => {
  class Mutant extends Lifecycle {
    override step(event: Event, nowMs: number): Effect[] {
      return mutation(event, each => super.step(each, nowMs))
    }
  }
  const isCaught = (_: unknown, seed: number): boolean => {
    try {
      new Host(seed + 1, (facts: Facts) => new Mutant(facts)).run()
      return false
    } catch (error) {
      return `${error}`.includes(invariant)
    }
  }
  expect(Array.from({ length: seedCount }).some(isCaught)).toBe(true)
})
