// Tests a cluster in every mode: with brokers in this event loop, in worker threads and in child
// processes.

import type { ChildProcess } from 'node:child_process'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { Worker } from 'node:worker_threads'
import { type Environment, StorageError } from '@klamm/base/env'
import { spawn } from '@klamm/base/fixture'
import { MemoryEngine } from '@klamm/broker'
import type { Kafka, Producer } from '@klamm/client'
import type { Cluster, ClusterMode } from '@klamm/cluster'
import { expect, onTestFinished, test, vi } from 'vitest'
import { eventually } from '../eventually.ts'
// Build the bundle now, so that `startedDuring` does not record the bundler's process.
import '../package/bundled.ts'
import { testCluster } from '../test-cluster.ts'

const modes: readonly ClusterMode[] = ['inline', 'worker', 'process']

/** Writes one record to each partition, so that every broker must respond. */
async function write(producer: Producer, value: string): Promise<void> {
  const messages = [0, 1, 2].map(partition => ({ partition, value }))
  await producer.send({ topic: 'letters', messages })
}

const everything = { topics: ['letters'], fromBeginning: true }

async function readAll(kafka: Kafka): Promise<string[]> {
  await using consumer = kafka.consumer({ ...everything, groupId: 'readers' })
  const ends = await endOffsets(kafka)
  const values: string[] = []
  for await (const { value } of consumer.messages()) {
    values.push(`${value}`)
    if (values.length === ends) break
  }
  return values.sort()
}

async function endOffsets(kafka: Kafka): Promise<number> {
  await using admin = kafka.admin()
  const ends = await admin.fetchTopicOffsets('letters')
  return ends.reduce((sum, { high }) => sum + high, 0)
}

async function withLetters(cluster: Cluster): Promise<Kafka> {
  const kafka = cluster.client()
  await using admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic: 'letters', numPartitions: 3 }] })
  return kafka
}

test.each(modes)('%s: stays available and loses no record when any broker is down', async mode => {
  await using cluster = await testCluster({ mode })
  const kafka = await withLetters(cluster)
  await using producer = kafka.producer()
  await write(producer, 'a')
  await cluster.kill(1)
  await write(producer, 'b')
  await cluster.restart(1)
  await cluster.stop(2)
  await write(producer, 'c')
  await cluster.restart(2)
  await cluster.kill(3)
  await write(producer, 'd')
  expect(await readAll(kafka)).toEqual([...'aaabbbcccddd'])
  expect(cluster.failures).toEqual([])
})

test.each(['worker', 'process'] as const)(
  '%s: a paused broker loses its leaderships, and rejoins the ISR when it resumes',
  async mode => {
    await using cluster = await testCluster({ mode })
    const kafka = await withLetters(cluster)
    await using admin = kafka.admin()
    const leaders = async (): Promise<Set<number>> => {
      const [topic] = await admin.describeTopics(['letters'])
      return new Set(topic?.partitions.map(({ leaderId }) => leaderId))
    }
    cluster.pause(2)
    await eventually(
      async () => ((await leaders()).has(2) ? undefined : true),
      'moving leadership off broker 2',
    )
    await using producer = kafka.producer()
    await write(producer, 'a')
    cluster.resume(2)
    const inSync = async (): Promise<true | undefined> => {
      const [topic] = await admin.describeTopics(['letters'])
      return topic?.partitions.every(({ isr }) => isr.length === 3) === true ? true : undefined
    }
    await eventually(inSync, 'waiting for all replicas to be in sync')
    await write(producer, 'b')
    expect(await readAll(kafka)).toEqual([...'aaabbb'])
  },
)

/**
 * Collects the workers or processes that Node reports on the diagnostics channel while `start`
 * runs.
 */
async function startedDuring<T>(channel: string, start: () => Promise<Cluster>) {
  const started: T[] = []
  const onStart = (message: unknown): void => {
    started.push(...(Object.values(message as object) as T[]))
  }
  subscribe(channel, onStart)
  const cluster = await start()
  unsubscribe(channel, onStart)
  return { cluster, started }
}

/** For each mode, starts a cluster and returns a function that crashes one of its brokers. */
const mortal = {
  async inline(start: () => Promise<Cluster>) {
    let isBroken = false
    const { open } = MemoryEngine.prototype
    const spy = vi.spyOn(MemoryEngine.prototype, 'open')
    onTestFinished(() => spy.mockRestore())
    spy.mockImplementation(function (this: MemoryEngine, name) {
      const environment: Environment = open.call(this, name)
      const commit = environment.commit.bind(environment)
      return Object.assign(environment, {
        commit: (puts: Parameters<typeof commit>[0]) => {
          if (!isBroken) return commit(puts)
          isBroken = false
          return Promise.reject(new StorageError('io', 'injected I/O error'))
        },
      })
    })
    const end = () => {
      isBroken = true
    }
    return { cluster: await start(), end }
  },
  async worker(start: () => Promise<Cluster>) {
    const { cluster, started } = await startedDuring<Worker>('worker_threads', start)
    const end = () => {
      // Pause first, because terminating a worker inside an LMDB call would crash the whole
      // process. See thread-host.ts.
      cluster.pause(2)
      started[1]?.once('message', () => started[1]?.terminate())
    }
    return { cluster, end }
  },
  async process(start: () => Promise<Cluster>) {
    const { cluster, started } = await startedDuring<ChildProcess>('child_process', start)
    return { cluster, end: () => started[1]?.kill('SIGKILL') }
  },
}

test.each(modes)('%s: a crashed broker is restarted automatically', async mode => {
  const start = () => testCluster({ mode, supervise: true, logLevel: 'silent', metricsPort: 0 })
  const { cluster, end } = await mortal[mode](start)
  await using _ = cluster
  const kafka = await withLetters(cluster)
  await using producer = kafka.producer()
  await write(producer, 'a')
  const health = async () => (await fetch(`${cluster.metricsUrl}/healthz`)).text()
  expect(await health()).not.toContain('it crashed')
  end()
  await eventually(
    async () => cluster.failures.length === 1 || undefined,
    'waiting for a broker to crash',
  )
  expect(cluster.brokers).toHaveLength(2)
  expect(await health()).toContain('it crashed and is restarting')
  await write(producer, 'b')
  await eventually(
    async () => cluster.brokers.length === 3 || undefined,
    'restarting the crashed broker',
  )
  await cluster.ready()
  expect(await readAll(kafka)).toEqual([...'aaabbb'])
  expect(cluster.failures).toHaveLength(1)
  expect(await cluster.metrics()).toMatch(/^klamm_broker_restarts_total\{.*\} 1$/m)
  await cluster.kill(1)
  await cluster.stop(3)
  expect(cluster.brokers).toHaveLength(1)
})

test('broker processes exit when their parent process is killed', async () => {
  const program = `
    import { startCluster } from '@klamm/cluster'
    const cluster = await startCluster({ mode: 'process', zones: 1 })
    console.log(JSON.stringify(cluster.brokers[0].port))`
  const cwd = fileURLToPath(new URL('.', import.meta.url))
  const args = ['--input-type=module', '--eval', program]
  const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] })
  const [line] = await once(child.stdout, 'data')
  const port = Number(`${line}`)
  const isListening = async (): Promise<boolean> => {
    try {
      const response = await fetch(`http://127.0.0.1:${port}`, {
        signal: AbortSignal.timeout(1_000),
      })
      return response.ok || true
    } catch (error) {
      const { cause } = error as Error
      return !(cause instanceof Error && 'code' in cause && cause.code === 'ECONNREFUSED')
    }
  }
  expect(await isListening()).toBe(true)
  child.kill('SIGKILL')
  await eventually(
    async () => ((await isListening()) ? undefined : true),
    'waiting for the broker to exit',
  )
})
