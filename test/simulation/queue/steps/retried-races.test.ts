// A race keeps its winner although the job's next attempt repeats an earlier step.

import type { Steps } from '@klamm/client'
import { holdText } from '@klamm/protocol/job-holds'
import { expect, test } from 'vitest'
import { limiter } from '../../steps/limiter.ts'
import { withBuilds } from '../builds.ts'

interface Tools {
  readonly step: Steps
  /** Resolves also if its step fails. The handler throws that error at its end. */
  flaky(): Promise<unknown>
  /** An ordinary await that takes this long in a retry, and no time before. */
  slow(ms: number): Promise<unknown>
  /** An ordinary await that takes this long in every run. */
  pause(ms: number): Promise<unknown>
}

const packed = ({ step }: Tools) => step.sleep('pack', 100).then(() => 'ship')
const expired = ({ step }: Tools) => step.sleep('deadline', 3_000).then(() => 'cancel')
const afterAwait = (ms: number) => async (tools: Tools) => {
  await tools.flaky()
  return Promise.race([tools.slow(ms).then(() => packed(tools)), expired(tools)])
}
const withFlaky = (tools: Tools) =>
  Promise.race([tools.flaky().then(() => packed(tools)), expired(tools)])

const races: Record<string, (tools: Tools) => Promise<string>> = {
  'follows the step, and has a short await': afterAwait(200),
  'follows the step, and has a long await': afterAwait(10_000),
  'has a long await after the first step of its winner': async tools => {
    await tools.flaky()
    const picked = tools.step.sleep('pick', 100).then(() => tools.slow(10_000))
    return Promise.race([picked.then(() => packed(tools)), expired(tools)])
  },
  'has a long await, and two steps in its loser': async tools => {
    await tools.flaky()
    const reminded = tools.step.sleep('remind', 10).then(() => expired(tools))
    const late = tools.slow(10_000).then(() => packed(tools))
    return Promise.race([late, reminded])
  },
  'began before the failure, and has a long await': tools => {
    const late = tools.flaky().then(() => tools.slow(10_000))
    return Promise.race([late.then(() => packed(tools)), expired(tools)])
  },
  'has a loser from before the failure, and follows a long await': async tools => {
    const deadline = expired(tools)
    await tools.flaky()
    await tools.slow(10_000)
    await tools.step.run('label', () => 1)
    return Promise.race([packed(tools), deadline])
  },
  'has steps in its winning branch that only a success leads to': tools => {
    const paid = tools.flaky().then(async outcome => {
      if (outcome instanceof Error) return
      await tools.step.run('receipt', () => tools.slow(3_000))
      await tools.step.sleep('pause', 2_000)
    })
    return Promise.race([paid.then(() => packed(tools)), expired(tools)])
  },
  'has a long await, and a rival that is called after the winner has ended': async tools => {
    await tools.flaky()
    const rival = tools.pause(500).then(() => expired(tools))
    return Promise.race([tools.slow(10_000).then(() => packed(tools)), rival])
  },
  'has long awaits around a step that only a success leads to': tools => {
    const paid = tools.flaky().then(async outcome => {
      if (outcome instanceof Error) return
      await tools.slow(10)
      await tools.step.run('receipt', () => 1)
      await tools.slow(10_000)
    })
    return Promise.race([paid.then(() => packed(tools)), expired(tools)])
  },
  'has the step in its winning branch': withFlaky,
  'is won by the step itself': tools =>
    Promise.race([tools.flaky().then(() => 'ship'), expired(tools)]),
  'runs beside another branch': async tools => {
    const other = tools.step.sleep('other', 4_000).then(() => tools.step.run('more', () => 1))
    const winner = await withFlaky(tools)
    await tools.step.run(`begin to ${winner}`, () => 1)
    await other
    return winner
  },
}

/** A worker waits 30 s for a winner, and then tries whether the order matters. */
const stretched = Object.entries(races).flatMap(([name, race]) =>
  (/long await/.test(name) ? [1, 4] : [1]).map(times => [name, times, race] as const),
)

test.for(stretched)('a race that %s has one winner, with %i times its awaits', ([, times, race]) =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock, rest }) => {
    let calls = 0
    await deploy(async step => {
      let failure: unknown
      const work = () => (++calls === 1 ? Promise.reject(new Error('down')) : clock.sleep(5_000))
      const flaky = () => step.run('flaky', work).catch(error => (failure = error))
      const slow = async (ms: number) => calls > 1 && (await clock.sleep(times * ms))
      await act(step, await race({ step, flaky, slow, pause: ms => clock.sleep(ms) }))
      await step.sleep('settle', 5_000)
      if (failure !== undefined) throw failure
      await step.sleep('replay', 5_000)
    })
    await add()
    for (let i = 0; i < 5 * times; i++) await rest()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect([calls, ...seen]).toEqual([2, 'ship'])
  }),
)

test('a retried winner stays after the only step that followed it has ended in the retry', () =>
  withBuilds({}, async ({ deploy, add, job, rest }) => {
    const calls = { flaky: 0, mail: 0 }
    const winners = new Set<string>()
    await deploy(async step => {
      const work = (name: keyof typeof calls) => () =>
        ++calls[name] > 1 || Promise.reject(new Error('down'))
      const flaky = step.run('flaky', work('flaky'))
      const deadline = step.sleep('deadline', 100)
      const ended = flaky.catch(() => {}).then(() => 'ship')
      winners.add(await Promise.race([ended, deadline.then(() => 'cancel')]))
      await deadline
      // The first attempt leaves it in a back-off.
      const backoff = { type: 'fixed', delay: 1_000 } as const
      const mail = step.run('mail', work('mail'), { attempts: 2, backoff })
      await Promise.all([flaky, mail])
      await step.sleep('replay', 5_000)
    })
    await add()
    await rest()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect([...winners]).toEqual(['ship'])
  }))

test('the steps of a catch keep no job from completing after its retry', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock, rest }) => {
    let calls = 0
    await deploy(async step => {
      const pay = async (): Promise<void> => {
        try {
          await step.run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
        } catch (error) {
          await clock.sleep(50)
          for (const name of ['report', 'mail']) await act(step, name)
          throw error
        } finally {
          await act(step, 'release')
        }
      }
      await Promise.all([pay(), step.sleep('other', 500)])
      await act(step, 'ship')
      // The replay after it does not wait that long again.
      await step.sleep('replay', 2_000)
    })
    await add()
    await rest()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect(seen).toEqual(['report', 'mail', 'release', 'ship'])
  }))

test.for([10_000, 70_000])('a replay after the retry keeps a winner that is %i ms late', lateMs =>
  withBuilds({}, async ({ deploy, add, job, clock, rest }) => {
    let [calls, hasRetried] = [0, false]
    await deploy(async step => {
      let failure: unknown
      const work = () => ++calls > 1 || Promise.reject(new Error('down'))
      const flaky = step.run('flaky', work).catch(error => (failure = error))
      const tools = { step } as Tools
      const late = flaky.then(() => clock.sleep(hasRetried ? lateMs : 0))
      const winner = await Promise.race([late.then(() => packed(tools)), expired(tools)])
      await step.sleep('settle', 5_000)
      if (failure !== undefined) throw failure
      await step.run('note', () => (hasRetried = true))
      await step.sleep('replay', 5_000)
      return winner
    })
    await add()
    for (let i = 0; i < 12; i++) await rest()
    expect(await job()).toMatchObject({ state: 'completed', result: 'ship' })
  }),
)

test.for([
  ['alone', {}],
  ['beside another branch', { otherMs: 2_000 }],
  ['behind nine older steps', { older: 9 }],
  ['or called', { rivalMs: 2_000 }],
  ['after 40 s', { lateMs: 40_000 }],
] as const)('a late winner beats a rival that the failed attempt has not stored, %s', ([, form]) =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock, rest }) => {
    const { otherMs = 0, older = 0, rivalMs = 0, lateMs = 10_000 }: Record<string, number> = form
    let calls = 0
    await deploy(async step => {
      const pay = async (): Promise<void> => {
        try {
          await step.run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
        } finally {
          for (let i = 0; i < older; i++) void step.run(`older ${i}`, () => clock.sleep(20_000))
          const late = clock.sleep(calls > 1 ? lateMs : 0).then(() => packed({ step } as Tools))
          // Its first call outlasts the attempt.
          const cancel = () => step.run('cancel?', () => clock.sleep(calls > 1 ? 0 : 100_000))
          const rival = rivalMs > 0 ? clock.sleep(rivalMs).then(cancel) : cancel()
          await act(step, await Promise.race([late, rival.then(() => 'cancel')]))
        }
      }
      await Promise.all([pay(), otherMs > 0 && step.sleep('other', otherMs)])
    })
    await add()
    for (let i = 0; i < lateMs / 2_000; i++) await rest()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect([calls, ...seen]).toEqual([2, 'ship'])
  }),
)

test('a job is held for a winner that comes after ten minutes, and then goes on', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock, rest }) => {
    let [calls, isSlow] = [0, true]
    await deploy(async step => {
      let failure: unknown
      const flaky = step.run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
      const tried = flaky.catch(error => (failure = error))
      const late = tried.then(() => failure ?? clock.sleep(isSlow ? 600_000 : 0))
      const tools = { step } as Tools
      await act(step, await Promise.race([late.then(() => packed(tools)), expired(tools)]))
      if (failure !== undefined) throw failure
    })
    await add()
    await rest()
    const { held } = (await job())!
    expect(held).toMatchObject({ step: 'pack', reason: 'missing' })
    expect(holdText(held!).cause).toMatch(/"pack", which may have won a race/)
    isSlow = false
    await clock.sleep(600_000)
    expect([(await job())?.state, seen]).toEqual(['completed', ['ship']])
  }))

test.for([
  ['succeeds', () => 1, 1],
  ['fails too', (call: number) => call > 1 || Promise.reject(new Error('down')), 2],
  ['has a catch of its own', (call: number) => call > 2 || Promise.reject(new Error('down')), 3],
] as const)('a catch and a finally hold no job whose other branch %s', ([, other, otherCalls]) =>
  withBuilds({ attempts: 5 }, async ({ deploy, add, job, act, seen, clock, rest }) => {
    const calls = { pay: 0, other: 0 }
    await deploy(async step => {
      const reported = (name: string) => async (error: unknown) => {
        for (const each of ['report', 'mail']) await step.sleep(`${each} ${name}`, 100)
        throw error
      }
      const pay = step.run('pay', () => ++calls.pay > 1 || Promise.reject(new Error('down')))
      const ms = otherCalls > 2 ? 10 : 1_000
      const beside = step.run('other', () => clock.sleep(ms).then(() => other(++calls.other)))
      const branches = [pay.catch(reported('pay')), beside.catch(reported('other'))]
      await Promise.all(branches).finally(() => step.sleep('release', 2_000))
      await act(step, 'ship')
    })
    await add()
    for (let i = 0; i < 15; i++) await rest()
    expect([(await job())?.state, seen]).toEqual(['completed', ['ship']])
  }),
)

test.for([
  // The failed attempt has called the winner in answer to the step of the catch, or after an await.
  [0, 20, 10],
  [50, 20, 45],
  [0, 45_000, 300],
])('a race after a catch keeps its winner, with awaits of %i and %i ms', ([firstMs, ms, seconds]) =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock }) => {
    let calls = 0
    await deploy(async step => {
      let failure: unknown
      const deadline = step.sleep('deadline', 5_000).then(() => 'cancel')
      await step
        .run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
        .catch(error => act(step, 'log').then(() => (failure = error)))
      const pauseMs = failure === undefined ? ms : firstMs
      if (pauseMs) await clock.sleep(pauseMs)
      await act(step, await Promise.race([step.run('approve', () => 'ship'), deadline]))
      if (failure !== undefined) throw failure
    })
    await add()
    await clock.sleep(300_000)
    const { addedAt = 0, finishedAt = Number.POSITIVE_INFINITY } = (await job()) ?? {}
    expect(seen).toEqual(['log', 'ship'])
    expect((finishedAt - addedAt) / 1_000).toBeLessThan(seconds as number)
  }),
)

type Run = (name: string, ms?: number) => Promise<unknown>
interface Branches {
  readonly step: Steps
  readonly run: Run
  pause(ms: number): Promise<unknown>
  /** Calls `then` in a `catch` that throws again. */
  pay(then: () => Promise<unknown>): Promise<unknown>
}

const notify = (run: Run) => run('report', 100).then(() => run('mail', 100))

const catches: Record<string, [minutes: number, (branches: Branches) => Promise<unknown>]> = {
  'with a patch': [
    1,
    ({ step, run, pay }) => {
      const patched = () => run('first').then(() => step.patched('p') && notify(run))
      return Promise.all([pay(patched), step.sleep('other', 2_000)])
    },
  ],
  'beside a branch with a short await': [
    1,
    ({ run, pay, pause }) => {
      const other = run('other', 170).then(() => pause(60).then(() => run('next')))
      return Promise.all([pay(() => notify(run).then(() => run('third', 200))), other])
    },
  ],
  'that shares a limiter': [
    1,
    ({ step, run, pay }) => {
      const limit = limiter(2)
      const limited: Run = (name, ms) => step.withLimit(limit, () => run(name, ms))
      const both = () => Promise.all([limited('report', 100), limited('mail', 100)])
      return Promise.all([pay(both), limited('other', 1_000)])
    },
  ],
  'whose steps depend on the other branch': [
    20,
    ({ step, run, pay }) => {
      let last = 'mail'
      const reserved = step.sleep('reserve', 2_000).then(() => (last = 'release'))
      return Promise.all([pay(() => run('report', 100).then(() => run(last))), reserved])
    },
  ],
}

test.for(Object.entries(catches))('a retry gets past a catch %s', ([, [minutes, branches]]) =>
  withBuilds({}, async ({ deploy, add, job, clock }) => {
    let calls = 0
    await deploy(async step => {
      const run: Run = (name, ms = 0) => step.run(name, () => clock.sleep(ms))
      const pay: Branches['pay'] = then =>
        step
          .run('pay', () => ++calls > 1 || Promise.reject(new Error('down')))
          .catch(error => then().then(() => Promise.reject(error)))
      await branches({ step, run, pay, pause: ms => clock.sleep(ms) })
    })
    await add()
    await clock.sleep(minutes * 60_000)
    expect(await job()).toMatchObject({ state: 'completed' })
  }),
)

test('a retry waits only a second for a catch whose steps have had no rival', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock }) => {
    let calls = 0
    await deploy(async step => {
      try {
        await step.run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
      } catch (error) {
        for (const name of ['report', 'mail']) await act(step, name)
        throw error
      } finally {
        const logged = act(step, 'log').then(() => act(step, 'flush'))
        await Promise.all([step.run('release', () => clock.sleep(500)), logged])
      }
    })
    await add()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect(seen).toEqual(['report', 'mail', 'log', 'flush'])
  }))

test('a retry that goes on with a new step waits no longer for a catch after a later await', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock }) => {
    let calls = 0
    await deploy(async step => {
      try {
        await step.run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
      } catch (error) {
        for (const name of ['report', 'mail']) await act(step, name)
        throw error
      }
      await act(step, 'pack')
      await clock.sleep(100)
      await act(step, 'ship')
    })
    await add()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect(seen).toEqual(['report', 'mail', 'pack', 'ship'])
  }))

test('a step that follows an await in place of a catch delays its job once', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock, rest }) => {
    let calls = 0
    await deploy(async step => {
      try {
        await step.run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
      } catch (error) {
        for (const name of ['report', 'mail']) await act(step, name)
        throw error
      }
      for (const name of ['pack', 'label', 'ship']) {
        await clock.sleep(100)
        await act(step, name)
        await step.sleep(`after ${name}`, 2_000)
      }
    })
    await add()
    for (let i = 0; i < 2; i++) await rest()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect(seen).toEqual(['report', 'mail', 'pack', 'label', 'ship'])
  }))

test('a deadline ends a loop that a retry has reached in place of a catch', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen, rest }) => {
    let calls = 0
    await deploy(async step => {
      const poll = async (): Promise<void> => {
        try {
          await step.run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
        } catch (error) {
          for (const name of ['report', 'mail']) await act(step, name)
          throw error
        }
        for (let i = 0; ; i++) await step.sleep(`poll ${i}`, 700)
      }
      const raced = Promise.race([poll(), step.sleep('deadline', 3_000)])
      await raced.finally(() => step.run('release', () => 1))
      await act(step, 'cancel')
      await step.sleep('replay', 5_000)
    })
    await add()
    for (let i = 0; i < 2; i++) await rest()
    expect(await job()).toMatchObject({ state: 'completed' })
    expect(seen).toEqual(['report', 'mail', 'cancel'])
  }))

test('the steps after two failures that are thrown later do not delay the last retry', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen }) => {
    const failed = new Set<string>()
    await deploy(async step => {
      const failures: unknown[] = []
      for (const name of ['mail', 'text']) {
        const work = () => failed.has(name) || (failed.add(name) && Promise.reject(new Error(name)))
        await step.run(name, work).catch(error => failures.push(error))
      }
      for (let i = 0; i < 30; i++) await act(step, `line ${i}`)
      if (failures.length > 0) throw failures[0]
    })
    await add()
    expect([(await job())?.state, seen.length]).toEqual(['completed', 30])
  }))

test.for([
  ['a further step', 5, true],
  ['nothing else', 45, false],
] as const)('a catch holds no job that has set a deadline, before %s', ([, seconds, hasStep]) =>
  withBuilds({}, async ({ deploy, add, job, act, clock }) => {
    let calls = 0
    await deploy(async step => {
      const work = () => ++calls > 1 || Promise.reject(new Error('down'))
      const failure = await step.run('flaky', work).then(ignore, error => error)
      const deadline = step.sleep('deadline', 500)
      for (const name of failure ? ['report', 'mail'] : []) await act(step, name)
      if (hasStep) await act(step, 'pack')
      await deadline
      if (failure) throw failure
    })
    await add()
    await clock.sleep(60_000)
    const { addedAt = 0, finishedAt = Number.POSITIVE_INFINITY } = (await job()) ?? {}
    expect((finishedAt - addedAt) / 1_000).toBeLessThan(seconds)
  }),
)

function ignore(): void {}

test.for([
  ['slow', 40_000, ['report'], 'deadline'],
  ['slow, after a catch with two steps', 100_000, ['report', 'mail'], 'deadline'],
  ['quick', 100, ['report'], 'call'],
] as const)('a race that a failure has rejected is run anew, with a retry that is %s', each =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock }) => {
    const [, ms, caught, winner] = each
    let calls = 0
    await deploy(async step => {
      const work = () => (++calls > 1 ? clock.sleep(ms) : Promise.reject(new Error('down')))
      const call = step.run('work', work).then(() => 'call')
      const raced = Promise.race([call, step.sleep('sleep', 2_000).then(() => 'deadline')])
      const first = await raced.catch(async error => {
        for (const name of caught) await act(step, name)
        throw error
      })
      await act(step, first)
      await step.sleep('replay', 120_000)
    })
    await add()
    expect(seen).toEqual([...caught, winner])
    await clock.sleep(300_000)
    expect([(await job())?.state, seen]).toEqual(['completed', [...caught, winner]])
  }),
)

test('a retried winner in an async function is waited for beyond 30 s', () =>
  withBuilds({}, async ({ deploy, add, job, act, seen, clock }) => {
    let calls = 0
    await deploy(async step => {
      let failure: unknown
      const pay = async (): Promise<string> => {
        await clock.sleep(calls > 0 ? 70_000 : 0)
        const work = () => ++calls > 1 || Promise.reject(new Error('down'))
        await step.run('flaky', work).catch(error => (failure = error))
        return 'ship'
      }
      await act(step, await Promise.race([pay(), expired({ step } as Tools)]))
      await step.sleep('settle', 5_000)
      if (failure !== undefined) throw failure
    })
    await add()
    await clock.sleep(1_500_000)
    expect([(await job())?.state, seen]).toEqual(['completed', ['ship']])
  }))

type Failing = (ms: number) => () => Promise<unknown>
const ok = (value: unknown) => ({ value, error: undefined })
const bad = (error: unknown) => ({ value: undefined, error })

test.for<[string, (step: Steps, work: Failing) => Promise<[string, unknown]>]>([
  [
    'was in an earlier race that had a winner',
    async (step, work) => {
      const call = step.run('call', work(1_000))
      const hard = step.sleep('hard', 5_000).then(() => 'cancel')
      await Promise.race([call, step.sleep('soft', 200)])
      const end = call.then(ok, bad)
      return [await Promise.race([end.then(() => 'ship'), hard]), (await end).error]
    },
  ],
  [
    'shares its callbacks with the deadline',
    async (step, work) => {
      const end = step.run('call', work(0)).then(ok, bad)
      const deadline = step.sleep('deadline', 3_000).then(ok, bad)
      const ends = [end.then(() => 'ship'), deadline.then(() => 'cancel')]
      return [await Promise.race(ends), (await end).error]
    },
  ],
])('a retried winner stays although it %s', ([, race]) =>
  withBuilds({ backoff: { type: 'fixed', delay: 10_000 } }, async service => {
    const { deploy, add, job, act, seen, clock } = service
    let calls = 0
    const work: Failing = ms => () =>
      clock.sleep(ms).then(() => ++calls > 1 || Promise.reject(new Error('down')))
    await deploy(async step => {
      const [winner, failure] = await race(step, work)
      await act(step, winner)
      if (failure !== undefined) throw failure
    })
    await add()
    expect([(await job())?.state, seen]).toEqual(['completed', ['ship']])
  }),
)
