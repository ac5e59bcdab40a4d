import { UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { onStore } from '../world.ts'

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

test.each([
  ['first', 'first beside outer middle inner'],
  ['beside', 'beside outer middle'],
])('a retry from the step %s, with functions that were interrupted, runs: %s', (from, expected) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const ran: string[] = []
    let hangs = true
    queue.worker(async (_, { step }) => {
      const run = (name: string, work = async (): Promise<unknown> => 1) =>
        step.run(name, () => ran.push(name) && work())
      const middle = async () => (await run('inner')) && hangs && new Promise(() => {})
      await run('first')
      const both = [run('beside'), run('outer', () => run('middle', middle))]
      await Promise.race([Promise.all(both), world.clock.sleep(1_000)])
    })
    const { id } = await queue.add('a', {})
    await queue.waitUntilFinished(id)
    ran.length = 0
    hangs = false
    await queue.retry(id, { from })
    await queue.waitUntilFinished(id)
    expect(ran.join(' ')).toBe(expected)
  })(),
)

test(
  'a retry from a step takes new signals for later ones, and leaves their children alone',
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
    expect((await children.getSummary()).counts).toMatchObject({ cancelled: 0, completed: 2 })
  }),
)

test.each(['approval', 'inner'])(
  'a retry from the step %s keeps a parallel branch, if its own has not ended',
  from =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('q')
      const ran: string[] = []
      let isApproved = false
      queue.worker(async (_, { step }) => {
        const run = (name: string) => step.run(name, () => ran.push(name))
        const outer = async () => [
          await run('inner'),
          isApproved || (await world.clock.sleep(5_000)),
        ]
        await Promise.all([
          from === 'inner' ? step.run('outer', outer) : step.waitForEvent('approval'),
          step.run('reserve', () => world.clock.sleep(500)).then(() => run('charge')),
        ])
      })
      const { id } = await queue.add('a', 1)
      await world.clock.sleep(2_000)
      await queue.cancel(id)
      await world.clock.sleep(5_000)
      isApproved = true
      await queue.retry(id, { from })
      await queue.signal(id, 'approval')
      await queue.waitUntilFinished(id)
      expect(ran).toEqual(from === 'inner' ? ['inner', 'charge', 'inner'] : ['charge'])
    })(),
)

test(
  'a retry from a step keeps an earlier failure of a later step, and the steps inside that',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    const ran: string[] = []
    queue.worker(async (_, { step }) => {
      const run = (name: string) => step.run(name, () => ran.push(name))
      const declined = () => run('card').then(() => Promise.reject(new UnrecoverableError('no')))
      await step.run('charge', declined).catch(() => {})
      await run('notify')
      await step.run('charge', async () => [await run('card'), await run('receipt')])
    })
    const { id } = await queue.add('a', 1)
    await queue.waitUntilFinished(id)
    expect(ran.splice(0)).toEqual(['card', 'notify', 'receipt'])
    await queue.retry(id, { from: 'notify' })
    await queue.waitUntilFinished(id)
    expect(ran).toEqual(['notify', 'receipt'])
  }),
)

test(
  'a retry gets the result of a child that has ended after its parent had completed',
  onStore(async (kafka, world) => {
    const [queue, children] = [await kafka.queue('q'), await kafka.queue('children')]
    queue.worker((_, { step }) =>
      Promise.race([step.invoke('child', children, 1), step.sleep('timeout', 1_000)]),
    )
    const { id } = await queue.add('a', 1)
    expect(await queue.waitUntilFinished(id)).toBeUndefined()
    children.worker(() => 'late')
    await world.clock.sleep(2_000)
    await queue.retry(id, { from: 'timeout' })
    expect(await queue.waitUntilFinished(id)).toBe('late')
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
