// A service that blocks all of libuv's pool for good, and then uses Klamm from start to close. It
// prints each step that it has finished.

import { execFileSync } from 'node:child_process'
import { readFile } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as Client from '@klamm/client'
import type * as Cluster from '@klamm/cluster'

export interface BusyService {
  readonly application: string
  readonly directory: string
  /** Runs `startBroker` for each voter, given as `host:port`. Otherwise runs `startCluster`. */
  readonly voters?: readonly string[]
  readonly mode: 'inline' | 'worker'
  readonly durability?: 'fsync' | 'os'
  readonly config?: Record<string, string>
  /** An OAuth token that the cluster accepts. */
  readonly token?: string
}

const given = JSON.parse(process.argv[2] ?? '') as BusyService
const { directory, voters, mode, durability } = given
const klamm = createRequire(`${given.application}/`)('klamm') as typeof Cluster & typeof Client
const done = (step: string): void => console.log(step)
const config = {
  'offsets.topic.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  ...given.config,
}

for (let i = 0; i < Number(process.env.UV_THREADPOOL_SIZE ?? 4); i++) {
  const fifo = join(directory, `fifo-${i}`)
  execFileSync('mkfifo', [fifo])
  readFile(fifo, () => done('the pool is not blocked'))
}

async function send(kafka: Client.Kafka, compression: 'gzip' | 'lz4' | 'snappy' | 'zstd') {
  await using producer = kafka.producer({ compression })
  // One of the records is so large that the broker validates it in a thread.
  const value = Buffer.alloc(compression === 'gzip' ? 5 << 20 : 100_000)
  await producer.send({ topic: 'orders', messages: [{ value }] })
}

async function runInstances(addresses: readonly string[]): Promise<void> {
  const brokers = await Promise.all(
    addresses.map((_, id) =>
      klamm.startBroker({
        id,
        cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
        voters: Object.fromEntries(addresses.entries()),
        dataDirectory: join(directory, `${id}`),
        peers: { secret: 'the secret of the instances in this test' },
        logLevel: 'error',
        env: {},
        ...{ mode, durability, config },
      }),
    ),
  )
  await Promise.all(brokers.map(broker => broker.ready()))
  done('ready')
  const [first, ...others] = brokers as [Cluster.ServiceBroker, ...Cluster.ServiceBroker[]]
  const queue = await first.client().queue<number, number>('double')
  queue.worker(async job => 2 * job.data)
  done(`job: ${await (await queue.add('a', 21, { delay: 1 })).waitUntilFinished()}`)
  await send(first.client(), 'lz4')
  await first.close({ timeoutMs: 0 })
  for (const broker of others) await send(broker.client(), 'gzip')
  done('sent after one has left')
  await Promise.all(others.map(broker => broker.close({ timeoutMs: 0 })))
}

async function runCluster(): Promise<void> {
  const [username, password] = ['alice', 'her password']
  await using cluster = await klamm.startCluster({
    zones: 1,
    users: [{ name: username, password }],
    ...(durability && { durability, dataDirectory: join(directory, 'data') }),
    ...{ mode, config, logLevel: 'error' },
  })
  await cluster.ready()
  done('ready')
  const brokers = cluster.bootstrapServers
  const logins = [
    ['snappy', { mechanism: 'scram-sha-512', username, password }],
    ['zstd', { mechanism: 'plain', username, password }],
    [
      'gzip',
      { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: `${given.token}` }) },
    ],
  ] as const
  for (const [compression, sasl] of logins) {
    await send(new klamm.Kafka({ brokers, sasl }), compression)
    done(sasl.mechanism)
  }
}

// Exiting in any other way would wait for the pool's threads.
process.on('exit', () => process.kill(process.pid, 'SIGKILL'))
process.on('uncaughtExceptionMonitor', error => console.error(error))
await (voters === undefined ? runCluster() : runInstances(voters))
done('closed')
process.exit()
