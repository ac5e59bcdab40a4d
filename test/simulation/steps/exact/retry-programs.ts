// Random handlers whose attempts fail long after one of their steps has.

import type { Random } from '@klamm/base'
import type { Group, Part, Program, Step } from './programs.ts'

function builderOf(random: Random) {
  let count = 0
  const ms = (): number => random.pick([0, 5, 30, 120, 2_000])
  const group = (is: Group['is'], ...parts: Part[]): Group => ({
    is,
    name: `${is}${++count}`,
    parts,
  })
  const run = (fails = 0): Step => ({ is: 'run', name: `s${++count}`, fails, ms: ms() })
  const step = (awaits?: Step['awaits']): Step => ({
    ...(random.chance(0.5) ? run() : { is: 'sleep', name: `s${++count}`, ms: ms() }),
    awaits,
  })
  const program = (...parts: Part[]): Program => ({
    parts: [run(), ...parts, { is: 'sleep', name: 'last', ms: 5_000 }],
    ...{ onError: 'retry', dies: false, cancelAt: undefined },
  })
  return { group, run, step, program, flaky: () => run(random.pick([1, 1, 2])) }
}

/** A race is decided between a step's failure and the end of the attempt. */
export function programWithRace(random: Random): Program {
  const { group, step, program, flaky } = builderOf(random)
  const decide = (race: Part): Part => group('sequence', race, step())
  const race = (awaits: Step['awaits']): Part =>
    decide(group('race', step(awaits), step(random.chance(0.5) ? awaits : undefined)))
  const contender = (): Part => group('sequence', group('keep', flaky()), step())
  const shapes: (() => Part)[] = [
    () => group('finally', flaky(), race('later')),
    () => group('sequence', group('keep', flaky()), race('short')),
    () => group('sequence', group('all', contender(), contender()), race(undefined)),
    () => decide(group('race', random.pick([contender(), group('keep', flaky())]), step())),
    () => decide(group('race', group('sequence', group('keep', flaky()), step('later')), step())),
    () => group('finally', group('rethrow', flaky(), step('short')), race(undefined)),
    () => decide(group('race', group('keep', { ...flaky(), awaits: 'later' }), step())),
  ]
  const shape = random.pick(shapes)()
  const beside = group('sequence', step(), group('sequence', step(), step()))
  return program(random.chance(0.5) ? shape : group('all', shape, beside))
}

/**
 * A retry is slow to call a race's winner, or never calls the steps of a `catch`, which leave the
 * same rows. The first must keep its winner, and the second must finish.
 */
export function programWithLateWinner(random: Random): Program {
  const { group, step, program, flaky } = builderOf(random)
  const steps = (...parts: Part[]): Part => parts.reduce((a, b) => group('sequence', a, b))
  const decide = (a: Part, b: Part): Part => steps(group('race', a, b), step())
  const caught = (): Part => group('rethrow', flaky(), steps(step(), step()))
  const shapes: (() => Part)[] = [
    () => decide(steps(group('keep', flaky()), step('late')), step()),
    () => decide(steps(group('keep', flaky()), step(), step('late')), step()),
    () => group('finally', flaky(), decide(step('late'), step())),
    () => group('all', caught(), steps(step(), step('late'), step())),
    () => group('finally', group('all', caught(), random.pick([step(), caught()])), step('late')),
    () => group('finally', group('race', caught(), step()), step('late')),
    () => steps(caught(), step('late'), step()),
    () => decide(steps(group('keep', caught()), step()), step()),
  ]
  const shape = random.pick(shapes)()
  return program(random.chance(0.5) ? shape : group('all', shape, steps(step(), step())))
}

/** Some steps lack an await, before other steps or as the last thing that the handler does. */
export function programWithoutAwait(random: Random): Program {
  const { group, run, step, program, flaky } = builderOf(random)
  const forgotten = (): Part => group('forget', random.chance(0.6) ? flaky() : run())
  const { parts, ...rest } = program(random.pick([forgotten(), step()]), step())
  return { ...rest, parts: [...parts, forgotten()] }
}

/** Parallel branches write between their steps, and reach those in another order in each run. */
export function programWithOutput(random: Random): Program {
  const { group, step, program } = builderOf(random)
  const writing = (): Part => ({
    ...step(random.chance(0.75) ? random.pick(['short', 'short', 'varying']) : undefined),
    writes: random.pick(['before', 'before', 'after']),
  })
  const branch = (): Part => random.pick([writing(), group('sequence', writing(), writing())])
  const join = (...parts: Part[]): Part => group(random.pick(['all', 'race']), ...parts)
  return program(join(join(branch(), branch()), join(branch(), branch())), writing())
}
