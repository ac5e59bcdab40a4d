// Output, log lines and progress in replays and retries, and which values are void.

import { AsyncResource } from 'node:async_hooks'
import type { OutputEntry, Queue } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test } from 'vitest'
import { OutputWriter } from '../../../../packages/client/src/queue/output/output-writer.ts'
import { method } from '../../mutations/mutation.ts'
import { inMode } from '../../steps/modes.ts'
import { aborted, eventsOf, onStore } from '../world.ts'

const quick = { backoff: false } as const

/** The valid values, which a reader that follows the job and one that comes later agree on. */
async function textOf(queue: Queue, id: string): Promise<string> {
  const read = async (): Promise<string> => {
    let shown: OutputEntry[] = []
    const onVoid = (isVoid: (entry: OutputEntry) => boolean): void => {
      shown = shown.filter(entry => !isVoid(entry))
    }
    for await (const entry of queue.output(id, { onVoid })) shown.push(entry)
    return shown.map(({ value }) => value).join(' ')
  }
  const live = await read()
  expect(await read()).toBe(live)
  return live
}

/** Calls back with each word, in the asynchronous context in which it was opened. */
function openSocket({ clock }: Simulation) {
  const socket = new AsyncResource('socket')
  return async (text: string, onWord: (word: string) => unknown): Promise<void> => {
    for (const word of text.split(' ')) {
      await clock.sleep(100)
      socket.runInAsyncScope(onWord, undefined, word)
    }
  }
}

test.each(['one after another', 'at once'])(
  'with 50 sleeps %s, each log line is written once, and progress never falls',
  how =>
    onStore(async (kafka, { clock }) => {
      const queue = await kafka.queue('q')
      const job = await queue.add('job', {})
      const [numbers, seen] = [[...Array(50).keys()], [] as unknown[]]
      const finished = job.waitUntilFinished({ onProgress: each => void seen.push(each) })
      queue.worker(async ({ log, updateProgress }, { step }) => {
        const round = async (i: number): Promise<void> => {
          await step.sleep(`${i}`, 200 * (i + 1))
          await log(`${i} at ${clock.wallMs()}`)
          await updateProgress(i)
        }
        if (how === 'at once') await Promise.all(numbers.map(round))
        else for (const i of numbers) await round(i)
      })
      await finished
      const { log = [] } = (await queue.getJob(job.id)) ?? {}
      expect(log.map(({ text }) => Number.parseInt(text, 10))).toEqual(numbers)
      expect(seen).toEqual(numbers)
    })(),
)

test(
  'a full log fails no job, and is reported once',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    const events = eventsOf(
      queue.worker(job => Promise.all(Array.from({ length: 1_005 }, () => job.log('line')))),
    )
    const job = await queue.add('job', {})
    await job.waitUntilFinished()
    expect((await queue.getJob(job.id))?.log).toHaveLength(1_000)
    expect(events).toEqual([expect.stringContaining('is full'), 'completed job'])
  }),
)

test.each([
  ['a socket', 'unmarked'],
  ['a socket', 'marked'],
  ['the function', 'marked'],
] as const)('each value is kept that %s of a step writes (%s job)', (source, mode) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const ask = openSocket(world)
    const turns = ['do not touch the box', 'do not ship the parcel', 'do not ship the parcel']
    queue.worker(
      inMode(mode, async ({ write, log }, { step }) => {
        const onWord = (word: string) => Promise.all([write(word), log(word)])
        for (const [i, text] of turns.entries()) {
          await step.run(`turn ${i}`, async () => {
            await ask(text, source === 'a socket' ? onWord : AsyncResource.bind(onWord))
          })
          await step.sleep(`pause ${i}`, 5_000)
          await onWord('not')
        }
      }),
    )
    const { id } = await queue.add('job', {})
    const whole = turns.map(text => `${text} not`).join(' ')
    expect(await textOf(queue, id)).toBe(whole)
    expect((await queue.getJob(id))?.log.map(({ text }) => text).join(' ')).toBe(whole)
  })(),
)

test(
  'a value that a replay leaves out takes no other one with it',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    let runs = 0
    queue.worker(async (job, { step }) => {
      if (runs++ === 0) await job.write('no')
      await step.sleep('pause', 5_000)
      await job.write('yes')
    })
    expect(await textOf(queue, (await queue.add('job', {})).id)).toBe('no yes')
  }),
)

const causes = ['step', 'job', 'loop', 'deploy', 'operator']

test.each(causes)(
  'a retry by the %s voids what a listener of a step has written, and nothing else',
  cause =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('q', quick)
      const ask = openSocket(world)
      let calls = 0
      const start = () =>
        queue.worker(async (job, { step, signal }) => {
          const answer = async (): Promise<void> => {
            const write = AsyncResource.bind(job.write)
            await ask(++calls === 1 ? 'do ship' : 'do not ship', write)
            if (calls > 1 || cause === 'operator') return
            if (cause === 'deploy') {
              void first.close({ timeoutMs: 0 }).then(start)
              if (!signal.aborted) await aborted(signal)
            }
            throw new Error('failed')
          }
          await job.write('begin')
          await step.run('first', () => job.write('first'))
          await job.write('then')
          const answered = step.run('answer', answer, cause === 'step' ? { attempts: 2 } : {})
          await (cause === 'loop' ? answered.catch(() => step.run('answer', answer)) : answered)
          await job.write('and')
          await step.sleep('pause', 5_000)
          await job.write('end')
        })
      const first: { close(options: object): Promise<void> } = start()
      const { id } = await queue.add('job', {})
      if (cause === 'operator') {
        await queue.waitUntilFinished(id)
        await queue.retry(id, { from: 'answer' })
      }
      expect(await textOf(queue, id)).toBe('begin first then do not ship and end')
      await queue.retry(id)
      expect(await textOf(queue, id)).toBe('begin first then do not ship and end')
    })(),
)

test(
  'values are void although the retry writes none, and a function that has timed out adds none',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    queue.worker(async (job, { step }) => {
      const slow = async ({ attempt }: { attempt: number }): Promise<void> => {
        for (let i = 0; attempt === 1 && i < 5; i++) {
          await job.write('slow')
          await clock.sleep(400)
        }
        await clock.sleep(900)
      }
      const running = step.run('slow', slow, { attempts: 2, timeout: 1_000, ...quick })
      await job.log('started')
      await job.write('valid')
      await running
      if (job.attemptsMade > 0) return
      await job.write('void')
      await clock.sleep(1_000)
      throw new Error('failed')
    })
    expect(await textOf(queue, (await queue.add('job', {})).id)).toBe('valid')
  }),
)

test.each(['job', 'step'])('the void values of a %s do not count, and make room', what =>
  onStore(async kafka => {
    const queue = await kafka.queue('q', quick)
    let calls = 0
    queue.worker((job, { step }) => {
      const work = async (): Promise<void> => {
        calls += 1
        for (let i = 0; i < 35; i++) await job.write(`${calls}`.repeat(200_000))
        if (calls < 2) throw new Error('failed')
      }
      return what === 'job' ? work() : step.run('work', work, { attempts: 2, ...quick })
    })
    const { id } = await queue.add('job', {})
    await queue.waitUntilFinished(id)
    let stored = ''
    for await (const { value } of queue.output(id)) stored += `${value}`[0]
    expect(stored).toBe('1'.repeat(27) + '2'.repeat(35))
  })(),
)

test(
  'the signal of a node:http request, which aborts when its body is read, does not end the stream',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    queue.worker(job => job.write('a'))
    const request = { headers: {}, httpVersion: '1.1', signal: AbortSignal.abort() }
    const response = await queue.outputResponse((await queue.add('job', {})).id, request)
    expect(await response.text()).toMatch(/"value":"a".*"completed"/s)
  }),
)

test(
  'an undo voids its own failed call, but not its step or an undo that has finished',
  onStore(async kafka => {
    const queue = await kafka.queue('q', quick)
    let undos = 0
    queue.worker(async (job, { step }) => {
      const undo = async (): Promise<void> => {
        await job.write(++undos)
        if (undos === 2) throw new Error('failed')
      }
      for (const name of ['a', 'b']) await step.run(name, () => job.write(name), { undo })
      throw new Error('failed')
    })
    const { id } = await queue.add('job', {})
    await expect(queue.waitUntilFinished(id)).rejects.toThrow('failed')
    const values: unknown[] = []
    for await (const { value } of queue.output(id, { follow: false, onVoid() {} }))
      values.push(value)
    expect(values).toEqual(['a', 'b', 1, 3])
  }),
)

test(
  'every value is kept that a timer writes during slow steps',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    queue.worker(async (job, { step }) => {
      for (const name of ['a', 'b']) {
        const timers = [100, 200].map(ms => clock.setTimer(ms, () => void job.write('tick')))
        await step.run(name, () => clock.sleep(1_000))
        for (const timer of timers) timer.cancel()
        await job.write(name)
        await step.sleep(`after ${name}`, 5_000)
      }
    })
    expect(await textOf(queue, (await queue.add('job', {})).id)).toBe('tick tick a tick tick b')
  }),
)

test.each([false, true])('what a handler writes beside a step outlasts its retry (%s)', inAll =>
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    queue.worker(async (job, { step }) => {
      const work = async ({ attempt }: { attempt: number }): Promise<void> => {
        await clock.sleep(1_000)
        if (attempt === 1) throw new Error('failed')
      }
      const header = async (): Promise<void> => {
        await clock.sleep(300)
        await job.write('header')
      }
      const running = step.run('work', work, { attempts: 2, ...quick })
      await (inAll ? Promise.all([running, header()]) : header())
      await running
      await job.write('body')
      await step.sleep('pause', 5_000)
    })
    expect(await textOf(queue, (await queue.add('job', {})).id)).toBe('header body')
  })(),
)

test.each([
  ['runs again', true],
  ['runs again', false],
  ['is stored', true],
] as const)(
  'a retry repeats no report before a step, made beside another that %s (awaited: %s)',
  (other, isAwaited) =>
    onStore(async (kafka, { clock }) => {
      const queue = await kafka.queue('q', { ...quick, attempts: 5 })
      let calls = 0
      queue.worker(async (job, { step }) => {
        const slow = async (): Promise<void> => {
          await clock.sleep(1_000)
          if (other === 'runs again' && calls < 3) throw new Error('not yet')
        }
        const announced = async (): Promise<void> => {
          await clock.sleep(300)
          for (const report of [job.write, job.log]) {
            const sent = report('sending')
            if (isAwaited) await sent
          }
          await step.run('send', () => {
            if (++calls < 3) throw new Error('again')
          })
        }
        await Promise.all([step.run('slow', slow), announced()])
      })
      const { id } = await queue.add('job', {})
      expect(await textOf(queue, id)).toBe('sending')
      expect((await queue.getJob(id))?.log).toHaveLength(1)
      expect(calls).toBe(3)
    })(),
)

test(
  "a job repeats no value that it wrote while a step's result was being stored",
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    let calls = 0
    queue.worker(async ({ write }, { step }) => {
      const done = Promise.withResolvers<void>()
      const first = step.run('first', () => clock.sleep(100).then(done.resolve))
      await Promise.race([done.promise, first])
      await clock.sleep(0.001)
      void write('once')
      await step.run('second', async () => {
        await clock.sleep(100)
        if (++calls === 1) throw new Error('again')
      })
    })
    expect(await textOf(queue, job.id)).toBe('once')
  }),
)

test.for([
  ['the handler', 'sending'],
  ['a callback', 'sending sending'],
] as const)('a retry that is beside a running step gets a repeated value from %s', ([who, text]) =>
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    queue.worker(async ({ write, attemptsMade }, { step }) => {
      const isRetry = attemptsMade > 0
      const slow = isRetry && step.run('slow', () => clock.sleep(500))
      if (isRetry) await clock.sleep(100)
      void write('sending')
      if (isRetry && who === 'a callback') await clock.sleep(100)
      const send = () => isRetry || Promise.reject(new Error('again'))
      await Promise.all([step.run('send', send, { undo: () => {} }), slow])
    })
    expect(await textOf(queue, job.id)).toBe(text)
  })(),
)

test(
  "a callback's value that may be a repeat does not wait for the running step",
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    queue.worker(async ({ write, attemptsMade }, { step }) => {
      const slow = attemptsMade > 0 && step.run('slow', () => clock.sleep(20_000))
      if (slow) await clock.sleep(100)
      void write('sending')
      await slow
      await step.run('send', () => !!slow || Promise.reject(new Error('again')), { undo: () => {} })
    })
    const [startMs, times] = [clock.monotonicMs(), [] as number[]]
    for await (const _ of queue.output(job.id)) times.push(clock.monotonicMs() - startMs)
    expect(times.map(ms => ms < 5_000)).toEqual([true, true])
  }),
)

test.for(['a new step', 'nothing'])(
  "a new value before %s is stored although another branch's is late in the replay",
  next =>
    onStore(async (kafka, { clock }) => {
      const queue = await kafka.queue('q', quick)
      const job = await queue.add('job', {})
      let runs = 0
      queue.worker(async ({ write }, { step }) => {
        const branch = async (value: string, ms: number): Promise<void> => {
          if (ms > 0) await clock.sleep(ms)
          await write(value)
          if (next !== 'nothing' && value === 'b') await step.run(value, () => {})
        }
        const main = async (): Promise<void> => {
          await Promise.all([step.run('work', () => clock.sleep(50)), step.sleep('long', 60_000)])
          await write('main')
        }
        const [a, b] = ++runs === 1 ? [0, 600_000] : [2_000, 0]
        await Promise.all([main(), branch('a', a), branch('b', b)])
      })
      expect((await textOf(queue, job.id)).split(' ').sort()).toEqual(['a', 'b', 'main'])
    })(),
)

test.for([0, undefined])(
  'a changed value before an unstored step is not repeated after a close with timeout %s',
  timeoutMs =>
    onStore(async (kafka, { clock }) => {
      const queue = await kafka.queue('q', quick)
      const job = await queue.add('job', {})
      const start = (build: string) =>
        queue.worker(
          async ({ write }, { step }) => {
            const branch = async (): Promise<void> => {
              await step.run('load', () => clock.sleep(timeoutMs ?? 4_000))
              await write(build)
              await step.run('send', () => clock.sleep(20_000))
            }
            const other = () => clock.sleep(timeoutMs === 0 ? 1_000 : 8_000)
            await Promise.all([branch(), step.run('other', other)])
          },
          { stopBetweenSteps: true },
        )
      const first = start('first')
      await clock.sleep(3_000)
      await first.close({ timeoutMs })
      start('second')
      expect(await textOf(queue, job.id)).toBe('first')
    })(),
)

test(
  'a changed value is not repeated if its marks do not name the step after it',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    const start = (build: string) =>
      queue.worker(async ({ write }, { step }) => {
        const branch = async (): Promise<void> => {
          await write(build)
          await step.run('send', () => clock.sleep(20_000))
        }
        await Promise.all([step.run('other', () => clock.sleep(1_000)), branch()])
      })
    const undo = method(OutputWriter.prototype, 'keep', original => {
      return function (kept) {
        const marks = kept?.marks && JSON.stringify({ ...JSON.parse(kept.marks), next: undefined })
        original.call(this, kept && { ...kept, marks })
      }
    })
    const first = start('first')
    await clock.sleep(3_000)
    await first.close({ timeoutMs: 0 }).finally(undo)
    start('second')
    expect(await textOf(queue, job.id)).toBe('first')
  }),
)

test.for(['log', 'updateProgress'] as const)(
  'a changed value or line is not repeated if a step has ended while the handler awaited %s',
  report =>
    onStore(async (kafka, { clock }) => {
      const queue = await kafka.queue('q', quick)
      const job = await queue.add('job', {})
      const start = (build: string) =>
        queue.worker(async (job, { step }) => {
          const branch = async (): Promise<void> => {
            await job.write(build)
            await job[report](build)
            await step.run('send', () => clock.sleep(20_000))
          }
          await Promise.all([step.run('other', () => {}), branch()])
        })
      const first = start('first')
      await clock.sleep(3_000)
      await first.close({ timeoutMs: 0 })
      start('second')
      expect(await textOf(queue, job.id)).toBe('first')
      const { log = [] } = (await queue.getJob(job.id)) ?? {}
      expect(log.map(({ text }) => text)).toEqual(report === 'log' ? ['first'] : [])
    })(),
)

test(
  'a status that returns to its first value is not replaced by its changed form',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    let runs = 0
    queue.worker(async ({ write }, { step }) => {
      await write(++runs === 1 ? 'idle' : 'busy')
      await Promise.all([step.sleep('a', 60_000), step.sleep('b', 60_000)])
      await write('woke')
      await clock.sleep(100)
      await write('idle')
    })
    expect(await textOf(queue, job.id)).toBe('idle woke idle')
  }),
)

test(
  'a job that is held for an added step logs no changed line again',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    for (const build of ['first', 'added', 'rollback']) {
      const worker = queue.worker(async ({ log }, { step }) => {
        await log(build)
        if (build === 'added') await step.run('new', () => {})
        await step.sleep('pause', 900_000)
      })
      await clock.sleep(600_000)
      await worker.close()
    }
    const { log = [], state } = (await queue.getJob(job.id)) ?? {}
    expect([state, ...log.map(({ text }) => text)]).toEqual(['completed', 'first'])
  }),
)

test(
  'a changed value does not take the place of a later one that equals its first form',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    let runs = 0
    queue.worker(async ({ write }, { step }) => {
      void step.sleep('deadline', 120_000)
      await write(++runs === 1 ? 'busy' : 'idle')
      await step.sleep('pause', 60_000)
      await step.run('work', () => write('work'))
      await clock.sleep(10)
      await write('busy')
    })
    expect(await textOf(queue, job.id)).toBe('busy work busy')
  }),
)

test(
  'the output before the step at which a closing worker has stopped gives way to the next run',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    for (const answer of ['first', 'second']) {
      const worker = queue.worker(
        async ({ write }, { step }) => {
          await step.run('load', () => clock.sleep(5_000))
          await write(answer)
          await step.run('save', () => answer)
        },
        { stopBetweenSteps: true },
      )
      await clock.sleep(3_000)
      await worker.close()
    }
    expect(await textOf(queue, job.id)).toBe('second')
  }),
)

test(
  'a value that a replay leaves out does not swallow an equal one that leads to a new step',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', quick)
    const job = await queue.add('job', {})
    let runs = 0
    queue.worker(async ({ write }, { step }) => {
      if (++runs === 1) await write('connecting')
      await step.sleep('pause', 60_000)
      const branch = async (): Promise<void> => {
        await clock.sleep(100)
        void write('connecting')
        await step.run('send', () => {})
      }
      await Promise.all([step.run('slow', () => clock.sleep(1_000)), branch()])
    })
    expect(await textOf(queue, job.id)).toBe('connecting connecting')
  }),
)
