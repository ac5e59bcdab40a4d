// The cancellation, signal and child scenarios of temporalio/features and of Restate's
// sdk-test-suite, under their names there. docs/reference/queues.md lists what differs.

import { json, type Kafka, type Steps, UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { aborted, onStore } from '../world.ts'

type Workflow = (step: Steps, data: unknown) => unknown

/** The queue `q`, whose jobs run the workflow with their name. */
async function open(kafka: Kafka) {
  const queue = await kafka.queue('q', { ordered: true, attempts: 1, backoff: false })
  const workflows: Record<string, Workflow> = {
    echo: (_, data) => data,
    blocked: step => step.waitForEvent('go'),
  }
  queue.worker(({ name, data }, { step }) => workflows[name]?.(step, data), { concurrency: 10 })
  const start = (workflow: Workflow) => {
    const name = `main ${Object.keys(workflows).length}`
    workflows[name] = workflow
    return queue.add(name, null)
  }
  const run = async (workflow: Workflow) => (await start(workflow)).waitUntilFinished()
  const stateOf = async (id: string) => (await queue.getJob(id))?.state
  return { queue, workflows, start, run, stateOf }
}

test(
  'Restate Cancellation and KillInvocation: a blocked call tree cleans up and frees its key',
  onStore(async (kafka, { clock }) => {
    const { queue, workflows, start, run } = await open(kafka)
    const blocks: Workflow[] = [
      step => step.invoke('blocked', queue),
      step => step.sleep('long', 1e9),
      step => step.waitForEvent('never'),
    ]
    for (const block of blocks) {
      for (const isFromHandler of [false, true]) {
        let cleaned = 0
        workflows.child = block
        const root = await start(async step => {
          await step.run('begin', () => {}, { undo: () => cleaned++ })
          await step.invoke('child', queue, null, { key: 'k' })
        })
        await clock.sleep(1_000)
        const cancel = () => queue.cancel(root.id, { children: true })
        await (isFromHandler ? run(step => step.run('cancel', cancel)) : cancel())
        await expect(root.waitUntilFinished()).rejects.toThrow('cancelled')
        expect([
          cleaned,
          await run(step => step.invoke('echo', queue, 'free', { key: 'k' })),
        ]).toEqual([1, 'free'])
        expect((await queue.getSummary()).counts.suspended).toBe(0)
      }
    }
  }),
)

test(
  'Restate Combinators and WorkflowAPI, Temporal signal/basic, external and signal_with_start',
  onStore(async kafka => {
    const { queue, start, run } = await open(kafka)
    expect(await run(step => step.waitForEvent('go', { timeout: 100 }))).toBeUndefined()
    expect(
      await run(step =>
        Promise.any([step.waitForEvent('go'), step.sleep('limit', 100).then(() => 'late')]),
      ),
    ).toBe('late')
    const any = await start(step =>
      Promise.any(
        ['a', 'b', 'c'].map(
          async name => (await step.waitForEvent(name)) || Promise.reject(new Error()),
        ),
      ),
    )
    await queue.signal(any.id, 'c', false)
    await queue.signal(any.id, 'b', 'second')
    expect(await any.waitUntilFinished()).toBe('second')
    for (const value of ['first', 'again']) {
      await queue.add('blocked', null, { jobId: 'once' })
      expect(await queue.signal('once', 'go', value)).toBe(value === 'first')
      expect(await queue.waitUntilFinished('once')).toBe('first')
    }
    expect(await queue.signal('unknown', 'go')).toBe(false)
  }),
)

test(
  'Temporal signal/activities, prevent_close, child_workflow and workflow_to_workflow',
  onStore(async (kafka, { clock }) => {
    const { queue, start, run } = await open(kafka)
    const job = await start(async step => {
      const values = (await step.waitForEvent<number[]>('values')) ?? []
      return Promise.all(values.map(n => step.run(`double ${n}`, () => 2 * n)))
    })
    expect(await queue.signal(job.id, 'unread')).toBe(true)
    await run(step => step.run('send', () => queue.signal(job.id, 'values', [1, 2])))
    expect(await job.waitUntilFinished()).toEqual([2, 4])
    const parent = await start(async step => {
      const child = step.invoke('blocked', queue, null, { jobId: 'child' })
      await step.run('send', () => queue.signal('child', 'go', 'unblocked'))
      return child
    })
    await clock.sleep(5_000)
    expect((await queue.getJob(parent.id))?.result).toBe('unblocked')
  }),
)

test(
  'Temporal child_workflow/result, start, retry and throws_on_*',
  onStore(async (kafka, { clock }) => {
    const { queue, workflows, start, run } = await open(kafka)
    await run(step => void step.invoke('echo', queue, 'first', { jobId: 'started' }))
    expect(await queue.waitUntilFinished('started')).toBe('first')
    expect(await run(step => step.invoke('echo', queue, 'second', { jobId: 'started' }))).toBe(
      'first',
    )
    let runs = 0
    workflows.fails = () => Promise.reject(new Error(`run ${++runs}`))
    await expect(run(step => step.invoke('fails', queue, null, { attempts: 3 }))).rejects.toThrow(
      'run 3',
    )
    workflows.slow = () => clock.sleep(500)
    await expect(run(step => step.invoke('slow', queue, null, { timeout: 1 }))).rejects.toThrow(
      'timeout',
    )
    const parent = await start(step => step.invoke('blocked', queue, null, { jobId: 'removed' }))
    await clock.sleep(1_000)
    await queue.remove('removed')
    await expect(parent.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_JOB_FAILED' })
  }),
)

test(
  'Temporal child_workflow/cancel_* and activity/cancel_*',
  onStore(async (kafka, { clock }) => {
    const { queue, workflows, start, run, stateOf } = await open(kafka)
    workflows.child = step =>
      step.run('work', ({ signal }) => aborted(signal).then(() => {}), {
        undo: () => clock.sleep(5_000),
      })
    const parent = await start(step => step.invoke('child', queue, null, { jobId: 'child' }))
    await clock.sleep(1_000)
    for (const children of [false, true]) {
      await queue.cancel(parent.id, { children })
      await clock.sleep(1_000)
      expect([await stateOf(parent.id), await stateOf('child')]).toEqual(['cancelled', 'active'])
      await clock.sleep(5_000)
      expect(await stateOf('child')).toBe(children ? 'cancelled' : 'active')
    }
    const seen: string[] = []
    await run(async step => {
      const abandoned = step.run('abandoned', () =>
        clock.sleep(2_000).then(() => seen.push('went on')),
      )
      await Promise.race([abandoned, step.sleep('limit', 100)])
      await step
        .run('aborted', ({ signal }) => aborted(signal).then(() => seen.push('aborted')), {
          timeout: 100,
        })
        .catch(() => {})
    })
    await clock.sleep(2_000)
    expect(seen).toEqual(['aborted', 'went on'])
  }),
)

test(
  'Restate CallOrdering and UserErrors: calls keep their order, and an error reaches the caller',
  onStore(async kafka => {
    const { run } = await open(kafka)
    const lists = await kafka.queue('lists', { state: json<string>() })
    lists.worker(({ name }, { state }) => {
      state.set((state.value ?? '') + name)
      if (name === 'x') throw Object.assign(new UnrecoverableError('no'), { code: 'DECLINED' })
      return state.value
    })
    const ends = run(step =>
      Promise.all(
        [...'abxc'].map(name =>
          step.invoke(name, lists, null, { key: 'k' }).catch(error => error.cause.code),
        ),
      ),
    )
    expect(await ends).toEqual(['a', 'ab', 'DECLINED', 'abc'])
  }),
)
