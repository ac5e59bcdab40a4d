// Share consumers as the workers of a job store, in virtual time.

import type { ShareMessage } from '@klamm/client'
import { expect, test } from 'vitest'
import { add, StoreCluster } from './store-cluster.ts'

function consume(site: StoreCluster, eachMessage: (message: ShareMessage) => unknown) {
  const consumer = site.kafka.shareConsumer({ groupId: 'q', topics: ['q'] })
  const options = { concurrency: 10, autoAccept: false }
  void consumer.run({ ...options, eachMessage: async message => void (await eachMessage(message)) })
  return consumer
}

test('acknowledgements are outcomes, with their delivery counts and errors', async () => {
  const site = await StoreCluster.start({ group: { 'klamm.attempts': 2 } })
  await site.alter(['done', 'failing', 'bad', 'untouched'].map(id => add(id)))
  const seen: string[] = []
  const consumer = consume(site, message => {
    const id = `${message.value}`
    const isFirst = !seen.includes(`${id} 1`)
    seen.push(`${id} ${message.deliveryCount}`)
    if (id === 'failing') return message.release({ error: 'try again' })
    if (id === 'bad') return message.reject({ error: 'never' })
    return id === 'untouched' && isFirst ? message.release({ attempted: false }) : message.accept()
  })
  await site.runFor(5_000)
  expect(seen.sort()).toEqual([
    'bad 1',
    'done 1',
    'failing 1',
    'failing 2',
    'untouched 1',
    'untouched 1',
  ])
  const jobs = await site.ask({ op: 'find', ids: ['done', 'failing', 'bad', 'untouched'] })
  expect(jobs.map(job => [job?.state, job?.error])).toEqual([
    ['completed', undefined],
    ['dead', 'try again'],
    ['dead', 'never'],
    ['completed', undefined],
  ])
  await site.alter([add('late', { runAt: site.wallMs + 2_000 })])
  await site.runFor(2_050)
  expect(seen.at(-1)).toBe('late 1')
  await site.settle(consumer.close())
})

test('a renewed lock lasts, and a change of the leader uses no attempt', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  await site.alter([add('slow')])
  const counts: number[] = []
  consume(site, ({ deliveryCount }) => new Promise(() => counts.push(deliveryCount)))
  await site.runFor(70_000)
  expect([counts, await site.counts()]).toEqual([[1], { active: 1 }])
  site.cluster.crash(site.leader()!.brokerId, 'process')
  await site.until(() => counts.length === 2)
  expect(counts).toEqual([1, 1])
})

test('the lag counts jobs, and the offsets of a store cannot be changed', async () => {
  const site = await StoreCluster.start()
  await site.alter([add('a'), add('b'), add('c', { runAt: site.wallMs + 60_000 })])
  const [topic] = await site.settle(site.admin.fetchShareOffsets({ groupId: 'q' }))
  expect(topic?.partitions.map(({ lag }) => lag)).toEqual([2])
  const partitions = [{ partition: 0, offset: 0 }]
  const reset = site.admin.setShareOffsets({ groupId: 'q', topic: 'q', partitions })
  await expect(site.settle(reset)).rejects.toThrow('is a job store')
})
