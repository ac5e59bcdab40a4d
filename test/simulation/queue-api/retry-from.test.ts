import { UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { onStore } from './world.ts'

test.each([
  ['first', 'first slow beside outer in1 in2 in3 last'],
  ['beside', 'beside outer in1 in2 in3 last'],
  ['outer', 'outer in1 in2 in3 last'],
  ['in2', 'outer in2 in3 last'],
  ['last', 'last'],
])('a retry from the step %s runs: %s', (from, expected) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('q')
    const ran: string[] = []
    let fails = false
    queue.worker(async (_, { step }) => {
      const run = (name: string, work = async (): Promise<unknown> => 1) =>
        step.run(name, () => ran.push(name) && work())
      await run('first')
      await Promise.all([run('slow', () => world.clock.sleep(500)), run('beside')])
      await run('outer', async () => [await run('in1'), await run('in2'), await run('in3')])
      await run('last', async () => fails && Promise.reject(new UnrecoverableError('no')))
    })
    for (const state of ['completed', 'dead']) {
      fails = state === 'dead'
      const { id } = await queue.add('a', state)
      await queue.waitUntilFinished(id).catch(() => {})
      expect(await queue.getJob(id)).toMatchObject({ state })
      ran.length = 0
      fails = false
      expect(await queue.retry(id, { from })).toBe(true)
      await queue.waitUntilFinished(id)
      expect(ran.join(' ')).toBe(expected)
    }
  })(),
)

test(
  'a retry from a step drops the signals of later ones, and cancels their running children',
  onStore(async (kafka, world) => {
    const [queue, children] = [await kafka.queue('q'), await kafka.queue('children')]
    queue.worker(async (_, { step }) => {
      const kept = await step.waitForEvent('kept')
      const taken = await step.waitForEvent('taken')
      return [
        kept,
        taken,
        await step.invoke('child', children, 1),
        await step.waitForEvent('early'),
      ]
    })
    const { id } = await queue.add('a', 1)
    for (const name of ['kept', 'taken', 'early']) await queue.signal(id, name, 'old')
    await world.clock.sleep(2_000)
    expect(await queue.retry(id, { from: 'taken' })).toBe(false)
    await queue.cancel(id)
    const problem = `job ${id} has no step "takn"; its steps are "kept", "taken", "child"`
    await expect(queue.retry(id, { from: 'takn' })).rejects.toThrow(problem)
    await expect(queue.retry(id, { from: '' })).rejects.toThrow('from must be a string')
    expect(await queue.retry(id, { from: 'taken' })).toBe(true)
    for (const name of ['taken', 'early']) expect(await queue.signal(id, name, 'new')).toBe(true)
    await world.clock.sleep(2_000)
    children.worker(() => 'child')
    expect(await queue.waitUntilFinished(id)).toEqual(['old', 'new', 'child', 'new'])
    expect((await children.getSummary()).counts).toMatchObject({ cancelled: 1, completed: 1 })
  }),
)

test(
  'a step whose value cannot be stored runs once, and the error names it',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    let runs = 0
    queue.worker((_, { step }) => step.run('total', () => BigInt(++runs)))
    const job = await queue.add('a', 1)
    await expect(job.waitUntilFinished()).rejects.toThrow(
      /\(step total\) cannot be serialized.*BigInt/,
    )
    expect(runs).toBe(1)
  }),
)
