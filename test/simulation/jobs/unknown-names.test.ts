// Jobs whose names the workers of a definition do not know.

import { seeds } from '@klamm/base/testing'
import { defineQueue, typed } from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import { PageTree } from '../../../packages/broker/src/jobs/table/core/page-tree.ts'
import { explain } from '../../../packages/inspect/src/index.ts'
import { onStore } from '../queue/world.ts'
import { simulateUnknownNames } from './unknown-names.ts'

test.each(seeds(2))('they wait through deploys and leader changes (seed %d)', simulateUnknownNames)

test(
  'their number adds nothing to the work for another job, and explain names them',
  onStore(async (client, world) => {
    const mail = defineQueue('mail', { client, jobs: { kept: {} } })
    await mail.worker({ kept: () => 'done' })
    const plain = await client.queue('mail')
    const readsBeside = async (length: number): Promise<number> => {
      const opts = (i: number) => (i % 2 === 0 ? {} : { group: `t${i}` })
      await plain.addBulk(
        Array.from({ length }, (_, i) => ({ name: 'gone', data: i, opts: opts(i) })),
      )
      await world.clock.sleep(1_000)
      using get = vi.spyOn(PageTree.prototype, 'get')
      using scan = vi.spyOn(PageTree.prototype, 'scan')
      await (await mail.add('kept')).waitUntilFinished()
      return get.mock.calls.length + scan.mock.calls.length
    }
    const few = await readsBeside(4)
    expect(await readsBeside(1_996)).toBeLessThan(1.5 * few)
    await world.clock.sleep(360_000)
    await using core = client.core()
    const { diagnosis, others } = await explain(core, {
      kind: 'queue',
      name: 'mail',
      windowMs: 1_000,
    })
    expect(diagnosis.evidence[0]).toBe(
      '2,000 jobs cannot start: no worker has a handler for "gone".',
    )
    expect(diagnosis.nextStep).toContain('klamm queue remove mail --state waiting --name gone')
    expect(others).toEqual([])
    plain.worker(() => {}, { concurrency: 500 })
    await world.clock.sleep(1_000)
    expect((await plain.getSummary()).totals).toMatchObject({ completed: 2_002, failed: 0 })
  }),
)

test(
  'any number of names is counted, over all partitions',
  onStore(async (client, world) => {
    const mail = defineQueue('mail', { client, partitions: 2, jobs: { kept: {} } })
    await mail.worker({ kept: () => {} }, { concurrency: 50 })
    const jobs = Array.from({ length: 300 }, (_, data) => ({ name: `"${data}\n`, data }))
    const [first] = await (await client.queue('mail')).addBulk(jobs)
    await world.clock.sleep(1_000)
    expect((await mail.getSummary()).unhandled).toMatchObject({ jobs: 300, names: { length: 10 } })
    expect(await mail.getJob(`${first?.id}`)).toMatchObject({ state: 'waiting', unhandled: true })
  }),
)

test(
  'a run of jobs with one state stops at such a job',
  onStore(async (client, world) => {
    const options = { client, state: typed<string>() }
    const old = defineQueue('q', { ...options, jobs: { a: {} } })
    const next = defineQueue('q', { ...options, jobs: { a: {}, b: {} } })
    const ran: string[] = []
    const note = ({ name }: { name: string }) => void ran.push(name)
    await next.addBulk(
      (['a', 'a', 'b', 'a', 'b'] as const).map(name => ({ name, opts: { key: 'k' } })),
    )
    await old.worker({ a: note })
    await world.clock.sleep(1_000)
    expect([ran.join(''), (await old.getSummary()).unhandled?.jobs]).toEqual(['aa', 1])
    await next.worker({ a: note, b: note }, { name: 'next' })
    await world.clock.sleep(1_000)
    expect(ran.join('')).toBe('aabab')
  }),
)

test(
  'a batch worker declines them too',
  onStore(async (client, world) => {
    const mail = defineQueue('mail', { client, jobs: { kept: {} } })
    await (await client.queue('mail')).addBulk(['gone', 'kept'].map(name => ({ name, data: null })))
    await mail.batchWorker({ kept: () => {} }, { size: 2 })
    await world.clock.sleep(1_000)
    const expected = { unhandled: { jobs: 1 }, totals: { completed: 1, failed: 0 } }
    expect(await mail.getSummary()).toMatchObject(expected)
  }),
)
