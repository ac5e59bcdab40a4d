// What becomes of a job whose stored result no longer fits, as docs/queues/versions.md describes.

import type { Steps } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { checkDeploy } from '../../../packages/testing/src/check-deploy/check-deploy.ts'
import { filesIn } from '../../chaos/deploys/recipe/manual.ts'
import { type Code, withBuilds } from '../queue/builds.ts'

const shared = { backoff: { type: 'fixed', delay: 60_000 } }
const Quote = z.object({ cents: z.number() })
const AsyncFunction = (async () => {}).constructor as new (
  ...parts: string[]
) => (...args: unknown[]) => Promise<unknown>
const fetchQuote = () => ({ euros: 5 })

const taught: Code = step => {
  const text = `${filesIn('docs/queues/versions.md', 'Changing a schema')['order.js']}`
  return new AsyncFunction('step', 'Quote', 'fetchQuote', text)(step, Quote, fetchQuote)
}
const bare: Code = async step => Quote.parse(await step.run('quote', fetchQuote))

test.for([
  { form: "the guide's form", code: taught, isLast: true, end: 'held' },
  { form: "the guide's form", code: taught, isLast: false, end: 'held' },
  { form: 'a bare parse', code: bare, isLast: true, end: 'dead' },
  { form: 'a bare parse', code: bare, isLast: false, end: 'held' },
])('with $form, the job is $end (last stored step: $isLast)', ({ code, isLast, end }) =>
  withBuilds(shared, async ({ world, deploy, add, stop, job }) => {
    const rest = async (step: Steps) => isLast || (await step.run('reserve', () => 1))
    const old: Code = step => step.run('quote', fetchQuote).then(() => rest(step))
    await deploy(async step => {
      await old(step)
      throw new Error('the shop is closed')
    })
    await add()
    await stop()
    const queue = defineQueue('orders', { jobs: { order: {} } })
    const changed: Code = step => Promise.resolve(code(step)).then(() => rest(step))
    const handler = (_: unknown, { step }: { step: Steps }) => changed(step)
    const check = checkDeploy([[queue, handler]], { against: world.client() })
    if (isLast) expect((await check).text).toContain('1 only in part')
    else await expect(check).rejects.toThrow('held (1)')
    await deploy(changed)
    await world.clock.sleep(130_000)
    const found = await job()
    expect(found?.held ? 'held' : found?.state).toBe(end)
    if (end === 'dead') return
    await deploy(old)
    await world.clock.sleep(130_000)
    expect((await job())?.state).toBe('completed')
  }),
)
