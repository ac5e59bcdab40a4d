// Runs the transaction scenarios of all clients, and `klamm txn`, against Klamm. The scenarios also
// run against any other cluster: `npm run suite -- interop:kafka --bootstrap HOST:PORT`.

import { afterAll, expect, test } from 'vitest'
import { clients } from '../interop/clients.ts'
import { isKcatInstalled } from '../interop/kcat.ts'
import { Site } from '../interop/site.ts'
import { transactionCellsOf } from '../interop/table.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const cluster = await testCluster({
  mode: 'inline',
  durability: 'memory',
  config: {
    'transaction.state.log.num.partitions': 3,
    'group.consumer.min.heartbeat.interval.ms': 200,
    'group.consumer.heartbeat.interval.ms': 200,
  },
})
const site = new Site(cluster.bootstrapServers)

afterAll(async () => {
  await site[Symbol.asyncDispose]()
  await cluster.close()
})

const cells = transactionCellsOf(site, [...clients.keys()])

test.concurrent.for(cells)('$client: $behaviour', async ({ client, run }, { skip }) => {
  skip(client === 'kcat' && !isKcatInstalled, 'kcat is not installed')
  expect(await run()).toBeUndefined()
})

test('klamm txn shows an open transaction and aborts it', async () => {
  const run = (...args: string[]) => klamm('-b', site.brokers.join(','), ...args)
  const json = async (...args: string[]) => JSON.parse((await run('txn', ...args)).out)
  const topic = await site.newTopic()
  const read = async (level: string): Promise<string> =>
    (await run('consume', topic, '--from', 'start', '--exit', '--isolation-level', level)).out
  await using producer = site.kafka.producer({ transactionalId: 'stuck' })
  await producer.transaction(tx => tx.enqueue({ topic, value: 'committed' }))
  await using tx = await producer.beginTransaction()
  await tx.enqueue({ topic, value: 'open' })
  expect(await json('ls', '--state', 'Ongoing')).toMatchObject([{ transactionalId: 'stuck' }])
  expect(await json('describe', 'stuck')).toMatchObject({ partitions: [{ topic, partition: 0 }] })
  expect(await json('ls', '--hanging')).toEqual([])
  expect(await read('read_committed')).toBe('committed\n')

  const place = ['-t', topic, '-p', '0', '--start-offset', '2', '--yes']
  expect(await run('txn', 'abort', ...place)).toMatchObject({
    code: 1,
    err: expect.stringContaining('not hanging'),
  })
  expect((await run('txn', 'abort', 'stuck', ...place)).code).toBe(2)
  expect((await run('txn', 'abort', 'unknown', '--yes')).code).toBe(3)
  expect((await run('txn', 'abort', 'stuck', '--yes')).code).toBe(0)
  await site.producer.enqueue({ topic, value: 'plain' })
  expect(await read('read_committed')).toBe('committed\nplain\n')
  expect(await read('read_uncommitted')).toBe('committed\nopen\nplain\n')
})
