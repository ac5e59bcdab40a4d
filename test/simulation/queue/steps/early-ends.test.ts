// A slow retry gets the end of a deadline before it calls the step that had beaten it.

import type { Steps } from '@klamm/client'
import { expect, onTestFinished, test } from 'vitest'
import { withBuilds } from '../builds.ts'

interface Tools {
  readonly step: Steps
  /** Fails once, and has a `catch` whose step fails too. The retry then pauses for 40 s. */
  flaky(): Promise<void>
  sleep(name: string, ms: number): Promise<string>
}

const late = (): never => {
  throw new Error('too late')
}

const races: Record<string, (tools: Tools) => Promise<string>> = {
  async 'between two early ends'({ flaky, sleep }) {
    const ends = [sleep('cancel', 4_000), sleep('ship', 3_000)]
    await flaky()
    await sleep('label', 100)
    return Promise.race(ends)
  },
  async 'after both have been awaited'({ flaky, sleep }) {
    const deadline = sleep('ship', 3_000)
    await flaky()
    const rival = sleep('cancel', 100)
    await rival
    await deadline
    return Promise.race([deadline, rival])
  },
  async 'against a deadline that throws'({ step, flaky, sleep }) {
    const deadline = step.sleep('deadline', 3_000)
    await flaky()
    return Promise.race([deadline.then(late), sleep('ship', 100)]).catch(() => 'cancel')
  },
  async 'after a late catch'({ step, flaky, sleep }) {
    const optional = step.sleep('optional', 3_000)
    const failing = step.run('notify', () => optional.then(late), { attempts: 1 })
    await flaky()
    const winner = await sleep('ship', 100)
    failing.catch(() => {})
    return winner
  },
}

test.for(Object.entries(races))('a race %s keeps its winner', async ([, race]) => {
  const unhandled: unknown[] = []
  const note = (error: unknown) => unhandled.push(error)
  process.on('unhandledRejection', note)
  onTestFinished(() => void process.off('unhandledRejection', note))
  await withBuilds({}, async ({ deploy, add, job, act, seen, clock }) => {
    let calls = 0
    await deploy(async step => {
      let failure: unknown
      const flaky = async (): Promise<void> => {
        await step
          .run('flaky', () => ++calls > 1 || Promise.reject(new Error('down')))
          .catch(error => step.run('log', late).catch(() => (failure = error)))
        if (failure === undefined) await clock.sleep(40_000)
      }
      const sleep = (name: string, ms: number) => step.sleep(`${name}?`, ms).then(() => name)
      await act(step, await race({ step, flaky, sleep }))
      if (failure === undefined) return
      await step.sleep('settle', 10_000)
      throw failure
    })
    await add()
    await clock.sleep(600_000)
    expect([(await job())?.state, seen, unhandled]).toEqual(['completed', ['ship'], []])
  })
})

test.for([0, 40_000])('a retried function may await a later end behind then, %i ms late', ms =>
  withBuilds({}, async ({ deploy, add, job, act, clock }) => {
    let calls = 0
    await deploy(async step => {
      const token = step.run('token', () => clock.sleep(3_000))
      if (calls > 0) await clock.sleep(ms)
      const pay = step.run('pay', async () => {
        await clock.sleep(10)
        return ++calls > 1 ? await header : late()
      })
      const header = token.then(() => 'Bearer')
      await pay.finally(() => act(step, 'log').then(() => header))
    })
    await add()
    await clock.sleep(600_000)
    expect(await job()).toMatchObject({ state: 'completed' })
  }),
)
