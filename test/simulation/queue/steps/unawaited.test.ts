// A job waits for the steps that its handler has not awaited, and their failure fails the attempt.

import type { Steps } from '@klamm/client'
import pLimit from 'p-limit'
import { expect, test } from 'vitest'
import { withBuilds } from '../builds.ts'

type Mistake = (step: Steps, work: () => Promise<unknown>) => unknown

const mistakes: Record<string, Mistake> = {
  'as the last call': (step, work) => void step.run('mail', work),
  'before a wait': async (step, work) => {
    void step.run('mail', work)
    await step.sleep('nap', 3_000)
  },
  'with a then': (step, work) => void step.run('mail', work).then(() => {}),
  'with a then and a finally, before a wait': async (step, work) => {
    const mailed = step.run('mail', work).then(() => {})
    void mailed.finally(() => {})
    await step.sleep('nap', 3_000)
  },
  'in the then of another': (step, work) =>
    void step.run('first', () => 1).then(() => step.run('mail', work)),
  'with a then, inside another step': (step, work) =>
    step.run('outer', () => void step.run('mail', work).then(() => {})),
  'inside another step': (step, work) => step.run('outer', () => void step.run('mail', work)),
  'in a forEach': (step, work) => ['mail'].forEach(async name => void (await step.run(name, work))),
  'that a forEach returns, after a wait': async (step, work) => {
    await step.sleep('nap', 3_000)
    ;['mail'].forEach(async name => step.run(name, work))
  },
  'as the second of a forEach, beside a slow one': (step, work) =>
    [0, 1].forEach(async i => {
      await step.run(`first ${i}`, () => (i === 0 ? step.sleep('slow', 2_000) : undefined))
      if (i === 1) await step.run('mail', work)
    }),
  'in a Promise.all': (step, work) => void Promise.all([step.run('mail', work)]),
}

test.for(Object.entries(mistakes))('a step without await %s fails its attempt', ([, mistake]) =>
  withBuilds({}, async ({ deploy, add, job, clock }) => {
    let [calls, failures] = [0, 1]
    const work = async (): Promise<void> => {
      await clock.sleep(500)
      if (++calls <= failures) throw new Error('no mail')
    }
    await deploy(step => mistake(step, work))
    await add('once')
    expect([(await job('once'))?.state, calls]).toEqual(['completed', 2])
    failures = Number.POSITIVE_INFINITY
    await add('always')
    expect(await job('always')).toMatchObject({
      state: 'dead',
      error: expect.stringContaining('no mail'),
    })
  }),
)

test.for([undefined, 1])(
  'a forEach before an ordinary await fails its job (attempts: %s)',
  attempts =>
    withBuilds({}, async ({ deploy, add, job, clock }) => {
      const work = () => clock.sleep(500).then(() => Promise.reject(new Error('no mail')))
      await deploy(async step => {
        ;['mail'].forEach(async name => void (await step.run(name, work, { attempts })))
        await clock.sleep(50)
      })
      await add()
      expect(await job()).toMatchObject({
        state: 'dead',
        error: expect.stringContaining('no mail'),
      })
    }),
)

test('a job completes without a step that loses against an earlier end, or against a timer', () =>
  withBuilds({}, async ({ deploy, add, job, clock }) => {
    const work = () => clock.sleep(500).then(() => Promise.reject(new Error('late')))
    await deploy(async step => {
      const deadline = (async () => await step.sleep('deadline', 100))()
      await step.sleep('longer', 200)
      await Promise.race([(async () => await step.run('loser', work))(), deadline])
    })
    await add('earlier')
    await deploy(step => Promise.race([step.run('loser', work), clock.sleep(100)]))
    await add('timer')
    for (const id of ['earlier', 'timer'])
      expect(await job(id)).toMatchObject({ state: 'completed' })
  }))

test('a step without await gets its own attempts, and an invalid wait fails the job', () =>
  withBuilds({}, async ({ deploy, add, job }) => {
    const work = ({ attempt }: { attempt: number }) => attempt > 2 || Promise.reject(new Error())
    await deploy(step => void step.run('mail', work, { attempts: 3 }))
    await add('retried')
    expect(await job('retried')).toMatchObject({ state: 'completed', steps: [{ value: true }] })
    await deploy(step => void step.sleep('nap', 'soon' as never))
    await add('invalid')
    expect((await job('invalid'))?.error).toContain('step.sleep')
  }))

test('a job completes without the loser of a race, a step with a catch and a wait', () =>
  withBuilds({}, async ({ deploy, add, job }) => {
    const hang = () => new Promise(() => {})
    await deploy(async step => {
      const loser = async () => await step.run('loser', hang)
      await Promise.race([loser(), step.sleep('limit', 100)])
      void step.run('optional', hang).catch(() => {})
      void step.waitForEvent('never')
    })
    await add()
    expect((await job())?.state).toBe('completed')
  }))

const limited: Record<string, (tries: Promise<unknown>[]) => Promise<unknown>> = {
  'a caught Promise.all': tries => Promise.all(tries).catch(() => {}),
  'a Promise.any': tries => Promise.any(tries),
}

test.for(Object.entries(limited))("%s leaves the rest of a job's own limiter behind", ([, join]) =>
  withBuilds({}, async ({ deploy, add, job, clock }) => {
    await deploy(async step => {
      const limit = pLimit(2)
      const ask = async (ms: number): Promise<void> => {
        await clock.sleep(ms)
        if (ms !== 200) throw new Error('no answer')
      }
      await join([100, 200, 300, 400].map(ms => limit(() => step.run(`ask ${ms}`, () => ask(ms)))))
    })
    await add()
    expect(await job()).toMatchObject({ state: 'completed' })
  }),
)

test('a job completes without a step that enters a race which another has already won', () =>
  withBuilds({}, async ({ deploy, add, job, clock }) => {
    const poll = () => clock.sleep(500).then(() => Promise.reject(new Error('gone')))
    await deploy(async step => {
      const exported = step.run('export', () => 1)
      await step.sleep('pause', 100)
      await Promise.race([exported, step.run('poll', poll)])
    })
    await add()
    expect(await job()).toMatchObject({ state: 'completed' })
  }))

const handled: Record<string, Mistake> = {
  'it, in an async function': (step, work) => {
    const notify = async () => void (await step.run('mail', work).catch(() => {}))
    void notify()
  },
  'a then': (step, work) => {
    const mailed = step.run('mail', work).then(() => {})
    void mailed.catch(() => {})
  },
}

test.for(Object.entries(handled))('a step with a catch after %s fails no job', ([, code]) =>
  withBuilds({}, async ({ deploy, add, job, clock, act, seen }) => {
    const work = () => clock.sleep(500).then(() => Promise.reject(new Error('no mail')))
    await deploy(async step => {
      await act(step, 'charge')
      code(step, work)
    })
    await add()
    expect([(await job())?.state, seen]).toEqual(['completed', ['charge']])
  }),
)

test.for([8_000, 3_600_000])('a job completes without a step of %i ms that a timer beats', ms =>
  withBuilds({}, async ({ deploy, add, job, clock, act, seen, rest }) => {
    await deploy(async step => {
      const book = async (): Promise<void> => {
        await step.run('reserve', () => clock.sleep(ms))
        await act(step, 'charge')
      }
      await Promise.race([book(), clock.sleep(5_000)])
    })
    await add()
    await rest()
    expect([(await job())?.state, seen]).toEqual(['completed', []])
  }),
)
