// Ordinary JavaScript around steps: each handler is replayed, and must do what it does in memory.

import type { Steps } from '@klamm/client'
import { expect, test } from 'vitest'
import { expectCounts, onStore } from '../world.ts'

/** `run` notes each call of its function, of which the first `failures` throw. */
type Handler = (run: (name: string, failures?: number) => Promise<string>, step: Steps) => unknown

function finishes(handler: Handler, result: unknown, calls: string[]) {
  return onStore(async kafka => {
    const queue = await kafka.queue('orders', { attempts: 2, backoff: false })
    const called: string[] = []
    queue.worker(async (_, { step }) => {
      const run = (name: string, failures = 0) =>
        step.run(name, () => {
          called.push(name)
          if (called.filter(each => each === name).length <= failures) throw new Error(name)
          return name
        })
      const value = await handler(run, step)
      await step.sleep('replay', 1_000)
      return value
    })
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished().catch(error => error.message)).toEqual(result)
    expect(called).toEqual(calls)
  })
}

test(
  'an async generator with steps is left early, through its finally',
  finishes(
    async (run, step) => {
      async function* pages() {
        try {
          for (let i = 0; ; i++) yield await step.sleep(`${i}`, 500).then(() => run(`page ${i}`))
        } finally {
          await run('close')
        }
      }
      const seen: string[] = []
      for await (const page of pages()) if (seen.push(page) === 2) break
      return seen
    },
    ['page 0', 'page 1'],
    ['page 0', 'page 1', 'close'],
  ),
)

test(
  'a retry repeats all steps of a Promise.any that has failed',
  finishes(run => Promise.any([run('a', 2), run('b', 1)]), 'b', ['a', 'b', 'a', 'b']),
)

test(
  'a caught Promise.any has the same errors in a replay',
  finishes(
    run => Promise.any([run('a', 1), run('b', 1)]).catch(({ errors }) => errors.map(String)),
    ['Error: a', 'Error: b'],
    ['a', 'b'],
  ),
)

test(
  'a finally may wait before the error goes on',
  finishes((run, step) => run('a', 1).finally(() => step.sleep('b', 500)), 'a', ['a', 'a']),
)

test(
  'lanes that share a list take the same items in a replay',
  finishes(
    (run, step) => {
      const items = [900, 100, 200, 300].values()
      const lane = async (taken: string[]) => {
        for (const ms of items) taken.push(await step.sleep(`${ms}`, ms).then(() => run(`r${ms}`)))
        return taken
      }
      return Promise.all([lane([]), lane([])])
    },
    [['r900'], ['r100', 'r200', 'r300']],
    ['r100', 'r200', 'r300', 'r900'],
  ),
)

test(
  'the error of AbortSignal.timeout is the same in a replay',
  finishes(
    (_, step) =>
      step
        .run('fetch', () => Promise.reject(new DOMException('too late', 'TimeoutError')))
        .catch(error => [error instanceof DOMException, error.name, error.message, error.code]),
    [true, 'TimeoutError', 'too late', 23],
    [],
  ),
)

test(
  'an error whose name is a private field keeps it in a replay',
  finishes(
    (_, step) => {
      class Hidden extends Error {
        readonly #name = 'Declined'
        override get name() {
          return this.#name
        }
      }
      return step.run('card', () => Promise.reject(new Hidden())).catch(error => error.name)
    },
    'Declined',
    [],
  ),
)

test(
  'a loop that catches the error of a name that is used twice fails the job, and ends',
  finishes(
    async run => {
      for (let i = 0; i < 100_000; i++) await run('poll').catch(() => {})
    },
    expect.stringContaining('the step name poll is used twice'),
    ['poll'],
  ),
)

test(
  'a job is invoked without an await right after an error that a replay cannot restore exactly',
  onStore(async (kafka, world) => {
    const [queue, children] = [await kafka.queue('orders'), await kafka.queue('children')]
    let runs = 0
    queue.worker(async (_, { step }) => {
      const declined = Object.assign(new Error('declined'), { response: {} })
      const rest = step.sleep('rest', 1_000)
      await step.run('card', () => Promise.reject(declined)).catch(() => {})
      // The first run stands for one whose worker dies here.
      if (++runs === 1) await rest
      void step.invoke('a', children)
    })
    await (await queue.add('a', 1)).waitUntilFinished()
    await expectCounts(world, children, { waiting: 1 })
  }),
)
