// One commit updates Klamm and uses features for which the cluster's level is still too low.

import { defineQueue, defineTopic, typed } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { onSite } from '../definitions/deploying.ts'
import { raiseLevel, startingAtLevel } from '../jobs/first-level.ts'

test('jobs, events and schedulers wait through a restart, and health names them', async () => {
  using _ = startingAtLevel(6)
  await onSite(async site => {
    const seen = new Set<string>()
    const start = async (earlier?: string) => {
      const { kafka: client, node } = await site.start()
      const common = { client } as const
      const orders = defineTopic('orders', { ...common, events: { placed: typed<string>() } })
      const schedulers = { nightly: { job: 'tick', every: '10s' } } as const
      const mail = defineQueue('mail', {
        ...common,
        jobs: { send: {}, tick: {} },
        attempts: 1,
        schedulers,
      })
      if (earlier) await orders.publish('placed', earlier)
      await orders.subscribe('billing', { placed: ({ data }) => seen.add(data) })
      await mail.worker(({ name, attemptsMade }, { step }) =>
        step.run('note', () => void seen.add(`${name} ${attemptsMade}`)),
      )
      return { client, node, mail }
    }
    const first = await start('before the subscription')
    await first.mail.add('send')
    await site.sleep(20_000)
    first.node.crash()
    const { client } = await start('during the restart')
    const notices = async () =>
      (await client.admin().describeCluster()).notices
        ?.map(each => each.message.split(', and it')[0])
        .sort()
    await site.sleep(100_000)
    expect(seen).toEqual(new Set())
    const ofDefaults =
      "queue mail, orders:billing: a part of defaults: '0.7' has no effect until klamm.version is 8"
    expect(await notices()).toEqual([
      ofDefaults,
      "queue mail: jobs that use replay: 'exact' wait until klamm.version is 7",
      'queue mail: the declared schedulers do not run until klamm.version is 7',
      'queue orders:billing: the events of the subscription wait until klamm.version is 7',
    ])
    await raiseLevel(client, 7)
    await site.sleep(40_000)
    expect(seen).toEqual(new Set(['during the restart', 'send 0', 'tick 0']))
    expect(await notices()).toEqual([
      ofDefaults,
      'queue orders:billing: events without a handler are skipped until klamm.version is 8',
    ])
    await raiseLevel(client, 8)
    expect(await notices()).toBeUndefined()
  })()
})
