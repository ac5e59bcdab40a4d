// `checkDeploy` says what it could not check, and finds work that a build would strand.

import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { Steps } from '@klamm/client'
import { defineQueue, defineTopic, typed } from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import {
  checkDeploy,
  saveDeploySample,
} from '../../../packages/testing/src/check-deploy/check-deploy.ts'
import type {
  DeployBuild,
  DeployFinding,
} from '../../../packages/testing/src/check-deploy/types.ts'
import { InconclusiveError } from '../../../packages/testing/src/inconclusive-error.ts'
import { type Code, withBuilds } from '../queue/builds.ts'

const shared = { jobs: { order: { signals: { ok: typed(), yes: typed() } } } }

function buildOf(code: Code, options?: object, name = 'orders'): DeployBuild {
  const queue = defineQueue(name, { ...shared, ...options })
  return [[queue, (_: unknown, { step }: { step: Steps }) => code(step)]]
}

test('jobs with steps or without a schema are checked in part, which fails with strict', () =>
  withBuilds(shared, async ({ world, deploy, add, stop, nap }) => {
    const against = world.client()
    const jobs = { order: {}, loose: { data: typed() }, valid: { data: z.number() } }
    await deploy(nap)
    await add()
    await stop()
    const queue = defineQueue('orders', { client: against, jobs })
    await Promise.all([queue.add('loose', 1, { jobId: 'b' }), queue.add('valid', 1)])
    const build = buildOf(nap, { jobs })
    const { text, partlyChecked } = await checkDeploy(build, { against })
    expect(text).toContain('read: 3 (1 checked, 2 only in part, 0 unchecked)')
    expect(partlyChecked.flatMap(({ ids }) => ids).sort()).toEqual(['a', 'b'])
    await expect(checkDeploy(build, { against, strict: true })).rejects.toThrow('has no schema')
    for (const wrong of [{ strict: 'yes' }, { otherQueues: 'mail' }, { otherQueues: [1] }])
      await expect(checkDeploy(build, { against, ...Object(wrong) })).rejects.toThrow('must be')
  }))

test("a renamed queue is a finding, unless it is declared as another service's", () =>
  withBuilds(shared, async ({ world, add, nap }) => {
    await add()
    const check = (options: object) =>
      checkDeploy(buildOf(nap, {}, 'sales'), { against: world.client(), ...options })
    for (const options of [{}, { strict: true }, { otherQueues: [] }])
      await expect(check(options)).rejects.toThrow('orders  held (1)')
    const allow = ({ queue }: DeployFinding): boolean => queue === ''
    expect((await check({ otherQueues: [/^ord/], allow })).text).not.toContain('orders')
  }))

test('a cluster without the queues and a sample without work allow no conclusion', async () => {
  const to = join(temporaryDirectory(), 'sample.jsonl')
  await withBuilds(shared, async ({ world, deploy, nap }) => {
    const from = world.client()
    const error = await checkDeploy(buildOf(nap, {}, 'sales'), { against: from }).catch(e => e)
    expect(error).toBeInstanceOf(InconclusiveError)
    expect(error.report.text).toContain('the cluster has no queue of the build')
    await deploy(nap)
    expect(await checkDeploy(buildOf(nap), { against: from })).toMatchObject({ jobs: 0 })
    await saveDeploySample(buildOf(nap), { from, to })
  })
  const checked = checkDeploy(
    buildOf(async () => {}),
    { against: to },
  )
  await expect(checked).rejects.toThrow(/^inconclusive: .*the sample has no work/s)
})

test('a deleted undo and a renamed signal are findings', () =>
  withBuilds(shared, async ({ world, deploy, add, act, seen }) => {
    const wait = (step: Steps, event = 'ok') => step.waitForEvent('review', { event })
    const check = (code: Code, options?: object) =>
      checkDeploy(buildOf(code, options), { against: world.client() })
    const same: Code = step => act(step, 'charge').then(() => wait(step))
    await deploy(same)
    await add()
    await check(same)
    const lost = /held \(1\): if it fails or is cancelled.*charge with an undo/
    await expect(check(step => step.run('charge', () => 1).then(() => wait(step)))).rejects.toThrow(
      lost,
    )
    await expect(check(step => wait(step), { removedSteps: ['charge'] })).rejects.toThrow(lost)
    const renamed: Code = step => act(step, 'charge').then(() => wait(step, 'yes'))
    await expect(check(renamed)).rejects.toThrow(/held .*the signal yes/)
    expect(seen).toEqual(['charge'])
  }))

test.for([[], ['nap'], ['nap', 'quote']])(
  'no code runs beyond where a due job has stopped (%#)',
  removedSteps =>
    withBuilds(shared, async ({ world, deploy, add, stop, wake, nap }) => {
      const mail = vi.fn()
      const code = (removed: string[]) => async (step: Steps) => {
        if (!removed.includes('quote')) await step.run('quote', () => 1)
        if (!removed.includes('nap')) await nap(step)
        mail()
      }
      await deploy(code([]))
      await add()
      await stop()
      await wake()
      const build = buildOf(code(removedSteps), { removedSteps })
      expect((await checkDeploy(build, { against: world.client() })).jobs).toBe(1)
      expect(mail).not.toHaveBeenCalled()
    }),
)

test('passed-over events are read for a new handler, also from a sample of the old build', async () => {
  const to = join(temporaryDirectory(), 'sample.jsonl')
  const topicWith = (events: object, options?: object) =>
    defineTopic('shop', { events: { placed: z.number(), ...events }, ...options })
  const build = (refunded: z.ZodType): DeployBuild => [[topicWith({ refunded }), { billing() {} }]]
  await withBuilds({}, async ({ world, rest }) => {
    const [against, old] = [world.client(), topicWith({}, { client: world.client() })]
    await old.subscribe('billing', { placed() {} })
    const publisher = topicWith({ refunded: z.number(), viewed: z.number() }, { client: against })
    for (const name of ['refunded', 'placed', 'viewed', 'refunded'])
      await publisher.publish(name as 'placed', 1, { key: 'k' })
    await rest()
    expect((await checkDeploy(build(z.number()), { against, strict: true })).jobs).toBe(2)
    await expect(checkDeploy(build(z.string()), { against })).rejects.toThrow('rejected (2)')
    await saveDeploySample([[old, { billing() {} }]], { from: against, to })
  })
  await expect(checkDeploy(build(z.string()), { against: to })).rejects.toThrow('rejected (2)')
})

test.for([1, 3])('the deleted undo of a failed step with %d attempts is a finding', attempts =>
  withBuilds(shared, async ({ world, deploy, add, stop, nap }) => {
    const code = (options: object) => async (step: Steps) => {
      const backoff = { type: 'fixed', delay: 3_600_000 } as const
      const charge = () => Promise.reject(new Error('no answer'))
      await step.run('charge', charge, { attempts, backoff, ...options }).catch(String)
      await nap(step)
    }
    const [against, same] = [world.client(), code({ undo() {}, undoOnError: true })]
    await deploy(same)
    await add()
    await checkDeploy(buildOf(same), { against })
    await expect(checkDeploy(buildOf(code({})), { against })).rejects.toThrow('charge with an undo')
    await stop()
    await defineQueue('orders', { client: against, jobs: { order: {} } }).cancel('a')
    expect((await checkDeploy(buildOf(same), { against })).jobs).toBe(1)
  }),
)

test('a sample shows that a renamed queue leaves its scheduler behind', async () => {
  const to = join(temporaryDirectory(), 'sample.jsonl')
  const [before, after] = [buildOf(async () => {}), buildOf(async () => {}, {}, 'sales')]
  await withBuilds(shared, async ({ world }) => {
    const queue = defineQueue('orders', { client: world.client(), jobs: { order: {} } })
    await queue.upsertJobScheduler('yearly', { pattern: '0 0 1 6 *' }, { name: 'order' })
    await saveDeploySample([...before, ...after], { from: world.client(), to })
  })
  await expect(checkDeploy(after, { against: to })).rejects.toThrow('orders  held (1)')
})
