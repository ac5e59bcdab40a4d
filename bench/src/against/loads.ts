// The programs that load a cluster at full speed until they are disposed of.

import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { Kafka } from '@klamm/client'
import { createTopic } from './client.ts'
import { orderBytes, orderLines } from './orders.ts'
import { toolArguments } from './systems/kafka.ts'
import type { RunningCluster } from './systems/running.ts'
import type { OwnTool, ProduceSettings } from './systems/system.ts'
import { clientTlsConfigs } from './systems/tls.ts'

export interface Load {
  readonly recordBytes: number
  /** Starts the load; `stack` stops it. */
  start(cluster: RunningCluster, stack: AsyncDisposableStack): Promise<() => Promise<Progress>>
}

/** The records so far, and the time of that count. */
export interface Progress {
  readonly records: number
  readonly ms: number
}

/** All loads on a cluster share one topic, so that retention keeps working from row to row. */
const topic = 'load'
const retention = {
  'retention.bytes': 64 * 2 ** 20,
  'segment.bytes': 64 * 2 ** 20,
  'file.delete.delay.ms': 1_000,
}

/** Kafka's ProducerPerformance, or the tool of a system that has another protocol. */
export function javaProducer(settings: ProduceSettings, batchBytes = 131_072): Load {
  const { recordBytes, acks } = settings
  return {
    recordBytes,
    async start(cluster, stack) {
      if (cluster.tool !== undefined) return repeatTool(cluster.tool, cluster, settings, stack)
      const progress = await storedRecords(cluster, stack)
      // Generating random bytes for each record would take CPU time from the brokers.
      const payloads = join(cluster.directory, 'payloads')
      await writeFile(payloads, Array.from({ length: 100 }, () => payload(recordBytes)).join('\n'))
      const args = toolArguments('org.apache.kafka.tools.ProducerPerformance', [
        ...['--bootstrap-server', cluster.bootstrapServers.join(','), '--topic', topic],
        ...['--payload-file', payloads, '--num-records', '1000000000', '--throughput', '-1'],
        // Kafka's producer is fastest with these settings, and batches of 128 KiB.
        ...['--command-property', `acks=${acks}`, `batch.size=${batchBytes}`, 'linger.ms=5'],
        'buffer.memory=67108864',
        ...tlsConfigs(cluster, 'java'),
      ])
      const { child, check } = startProgram('java', args, cluster, stack)
      child.stdout.resume()
      return () => progress().finally(check)
    },
  }
}

/** librdkafka, with acks=all and idempotence like the Java producer. */
export function kcatProducer(recordBytes: number, configs: readonly string[]): Load {
  return {
    recordBytes,
    async start(cluster, stack) {
      const progress = await storedRecords(cluster, stack)
      const args = [
        ...['-P', '-b', cluster.bootstrapServers.join(','), '-t', topic],
        ...['enable.idempotence=true', ...configs].flatMap(config => ['-X', config]),
      ]
      // `yes` exits when kcat has, and the pipe between them bypasses this process.
      const pipeline = 'line=$1; shift; exec kcat "$@" < <(yes "$line")'
      const shell = ['-c', pipeline, 'bash', payload(recordBytes), ...args]
      const { check } = startProgram('bash', shell, cluster, stack)
      return () => progress().finally(check)
    },
  }
}

/** Compressed JSON with keys. `recordBytes` is the size of a value before compression. */
export function jsonProducer(client: 'java' | 'librdkafka', codec: string): Load {
  return {
    recordBytes: orderBytes,
    async start(cluster, stack) {
      const progress = await storedRecords(cluster, stack)
      const orders = join(cluster.directory, 'orders')
      await writeFile(orders, orderLines())
      const configs = [
        `bootstrap.servers=${cluster.bootstrapServers.join(',')}`,
        `compression.type=${codec}`,
        ...['acks=all', 'enable.idempotence=true', 'batch.size=65536', 'linger.ms=5'],
        ...tlsConfigs(cluster, client),
      ]
      const program = fileURLToPath(new URL('../../peers/KeyedLoad.java', import.meta.url))
      // `cat` fails when kcat has exited.
      const pipeline = 'file=$1; shift; exec kcat "$@" < <(while cat "$file"; do :; done)'
      const kcat = ['-P', '-t', topic, '-K', '\t', ...configs.flatMap(config => ['-X', config])]
      const [file, args] =
        client === 'java'
          ? ['java', toolArguments(program, [topic, orders, ...configs])]
          : ['bash', ['-c', pipeline, 'bash', orders, ...kcat]]
      const { child, check } = startProgram(file, args, cluster, stack)
      child.stdout.resume()
      return () => progress().finally(check)
    },
  }
}

/** Reads the retained records of an earlier load repeatedly, with the Java consumer. */
export function javaConsumer(recordBytes: number): Load {
  return {
    recordBytes,
    async start(cluster, stack) {
      const program = fileURLToPath(new URL('../../peers/ConsumeLoad.java', import.meta.url))
      const servers = cluster.bootstrapServers.join(',')
      const args = toolArguments(program, [servers, topic, ...tlsConfigs(cluster, 'java')])
      const { child, check } = startProgram('java', args, cluster, stack)
      let progress = { records: 0, ms: performance.now() }
      createInterface(child.stdout).on('line', line => {
        if (/^\d+$/.test(line)) progress = { records: Number(line), ms: performance.now() }
      })
      return async () => {
        check()
        return progress
      }
    },
  }
}

function tlsConfigs({ shape, directory }: RunningCluster, client: 'java' | 'librdkafka'): string[] {
  return shape.hasTls ? clientTlsConfigs(directory, client) : []
}

/** Creates the topic. Progress is the growth of its high watermarks, whatever a client reports. */
async function storedRecords(
  cluster: RunningCluster,
  stack: AsyncDisposableStack,
): Promise<() => Promise<Progress>> {
  // Kafka flushes per topic. Klamm ignores this config: its brokers have a durability.
  const flush = cluster.shape.durability === 'fsync' ? { 'flush.messages': 1 } : {}
  await createTopic(cluster, topic, { ...retention, ...flush })
  const admin = stack.use(new Kafka(cluster.clientOptions).admin())
  const stored = async (): Promise<number> => {
    const offsets = await admin.fetchTopicOffsets(topic)
    return offsets.reduce((sum, { high }) => sum + high, 0)
  }
  const before = await stored()
  return async () => ({ records: (await stored()) - before, ms: performance.now() })
}

/** Runs a tool for 100 MB at a time. The time is the tool's own, without its start. */
function repeatTool(
  tool: OwnTool,
  { bootstrapServers }: RunningCluster,
  settings: ProduceSettings,
  stack: AsyncDisposableStack,
): () => Promise<Progress> {
  const records = Math.round(1e8 / settings.recordBytes)
  const runAfter = async (before: Progress): Promise<Progress> => {
    const perSecond = await tool.produce(bootstrapServers, settings, records)
    return { records: before.records + records, ms: before.ms + (1_000 * records) / perSecond }
  }
  let isStopped = false
  let running = runAfter({ records: 0, ms: 0 })
  const ended = (async () => {
    for (let done = await running; !isStopped; done = await running) running = runAfter(done)
    // The caller gets the error from `running`.
  })().catch(() => {})
  stack.defer(() => {
    isStopped = true
    return ended
  })
  return () => running
}

/** `check` throws if the program has exited. */
function startProgram(
  file: string,
  args: readonly string[],
  { signal }: RunningCluster,
  stack: AsyncDisposableStack,
) {
  const child = spawn(file, args, { signal, killSignal: 'SIGKILL' })
  let errors = ''
  child.stderr.on('data', text => {
    errors = `${errors}${text}`.slice(-1_000)
  })
  child.on('error', error => {
    errors += error.message
  })
  const closed = new Promise<void>(resolve => child.once('close', () => resolve()))
  stack.defer(() => {
    child.kill('SIGKILL')
    return closed
  })
  const check = (): void => {
    const reason = child.exitCode ?? child.signalCode
    if (reason !== null) throw new Error(`the load generator exited (${reason}): ${errors}`)
  }
  return { child, check }
}

function payload(bytes: number): string {
  return randomBytes(bytes).toString('base64').slice(0, bytes)
}
