// Measures produce and consume throughput with Kafka's tools for every system that speaks its
// protocol, and with their own tools for the others.

import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createTopic, pause } from './client.ts'
import type { Measurement } from './metrics.ts'
import { kafkaTool } from './systems/kafka.ts'
import type { RunningCluster } from './systems/running.ts'
import type { Load } from './systems/system.ts'

export interface ProduceOptions extends Load {
  readonly partitions: number
  /**
   * The measured volume. Half as much is sent first, to warm up the JIT compilers on both sides.
   */
  readonly megabytes: number
  /**
   * The producer picks from prepared payloads instead of generating random bytes for each record.
   */
  readonly isPrepared?: boolean
}

const warmUpShare = 0.5
/** More records than any run sends. */
const endless = 1_000_000_000
/** Kafka's producer is fastest with these settings. */
const producerSettings = ['batch.size=131072', 'linger.ms=5', 'buffer.memory=67108864']

export async function produce(
  cluster: RunningCluster,
  options: ProduceOptions,
): Promise<Measurement> {
  const topic = `produce-${process.hrtime.bigint()}`
  if (cluster.tool === undefined) await createTopic(cluster, topic, options.partitions)
  const { megabytesPerSecond, megabytes, cpuSeconds } = await fill(cluster, topic, options)
  return {
    'MB/s': megabytesPerSecond,
    'records/s': (megabytesPerSecond * 1e6) / options.recordBytes,
    'CPU s/GB': (cpuSeconds / megabytes) * 1_000,
    'MB under load': cluster.memoryMb,
  }
}

/** The same, after one producer has run for half a minute. */
export async function produceLater(
  cluster: RunningCluster,
  options: ProduceOptions,
): Promise<Measurement> {
  await createTopic(cluster, 'later', options.partitions)
  await using producer = new SteadyProducer(cluster, 'later', options)
  await producer.speed(30_000)
  return await producer.speed(8_000)
}

/** A producer that runs until it is disposed. */
export class SteadyProducer implements AsyncDisposable {
  readonly #cluster: RunningCluster
  readonly #recordBytes: number
  readonly #stop = new AbortController()
  readonly #ended: Promise<unknown>
  /** Up to the last report. */
  #records = 0
  #atMs = 0

  constructor(cluster: RunningCluster, topic: string, load: Load) {
    this.#cluster = cluster
    this.#recordBytes = load.recordBytes
    const options = [...producerOptions(cluster, topic, load), '--num-records', `${endless}`]
    this.#ended = kafkaTool('org.apache.kafka.tools.ProducerPerformance', options, {
      signal: this.#stop.signal,
      timeoutMs: 0,
      onText: text => {
        this.#atMs = performance.now()
        for (const [, sent] of text.matchAll(/^(\d+) records sent/gm)) this.#records += Number(sent)
      },
    }).catch((error: unknown) => error)
  }

  /** Measures from now for the given duration. */
  async speed(durationMs: number): Promise<Measurement> {
    const [records, atMs, cpuSeconds] = [this.#records, this.#atMs, this.#cluster.cpuSeconds]
    await Promise.race([pause(durationMs), this.#ended])
    const megabytes = ((this.#records - records) * this.#recordBytes) / 1e6
    if (megabytes === 0) throw new Error(`nothing was produced: ${await this.#ended}`)
    return {
      'MB/s': (megabytes * 1_000) / (this.#atMs - atMs),
      'CPU s/GB': ((this.#cluster.cpuSeconds - cpuSeconds) * 1_000) / megabytes,
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort()
    await this.#ended
  }
}

/** Reads previously produced records from the beginning, in one run. */
export async function catchUp(
  cluster: RunningCluster,
  options: ProduceOptions,
): Promise<Measurement> {
  const topic = `consume-${process.hrtime.bigint()}`
  await createTopic(cluster, topic, options.partitions)
  const { records } = await fill(cluster, topic, options)
  await read(cluster, topic, records)
  const cpuSeconds = cluster.cpuSeconds
  const megabytesPerSecond = await read(cluster, topic, records)
  const megabytes = (records * options.recordBytes) / 1e6
  return {
    'MB/s': megabytesPerSecond,
    'CPU s/GB': ((cluster.cpuSeconds - cpuSeconds) / megabytes) * 1_000,
  }
}

/**
 * Consumes while a producer runs at full speed. The consumer starts at the end of the logs, so it
 * has no backlog however long it takes to join.
 */
export async function tail(cluster: RunningCluster, options: ProduceOptions): Promise<Measurement> {
  const topic = `tail-${process.hrtime.bigint()}`
  await createTopic(cluster, topic, options.partitions)
  await using _producer = new SteadyProducer(cluster, topic, options)
  const records = Math.round((2 * options.megabytes * 1e6) / options.recordBytes)
  return { 'MB/s': await read(cluster, topic, records, ['--from-latest']) }
}

/** End-to-end latency, one record at a time, so that no record is queued. */
export async function latencyAlone(cluster: RunningCluster): Promise<Measurement> {
  const topic = 'latency-alone'
  await createTopic(cluster, topic, 1)
  const roundTrips = (records: number): Promise<string> =>
    kafkaTool('org.apache.kafka.tools.EndToEndLatency', [
      ...['--bootstrap-server', cluster.bootstrapServers.join(','), '--topic', topic],
      ...['--num-records', `${records}`, '--record-size', '1024', '--producer-acks', 'all'],
    ])
  await roundTrips(5_000)
  const printed = await roundTrips(5_000)
  const [, mean] = /^Avg latency: ([\d.]+) ms/m.exec(printed) ?? []
  const [, p99, p999] = /99th = (\d+), 99\.9th = (\d+)/.exec(printed) ?? []
  if (p999 === undefined) throw new Error(`no latency was measured: ${printed.slice(-500)}`)
  return { 'mean ms': Number(mean), 'p99 ms': Number(p99), 'p99.9 ms': Number(p999) }
}

interface Filled {
  /** Counts only the warm phase, like the brokers' CPU time. */
  readonly megabytesPerSecond: number
  readonly cpuSeconds: number
  readonly megabytes: number
  /** Includes the warm-up records. */
  readonly records: number
}

async function fill(
  cluster: RunningCluster,
  topic: string,
  { recordBytes, acks, megabytes, isPrepared }: ProduceOptions,
): Promise<Filled> {
  const { bootstrapServers, tool } = cluster
  const records = Math.round((megabytes * 1e6) / recordBytes)
  const before = Math.round(records * warmUpShare)
  const all = records + before
  const filled = (perSecond: number, cpuSeconds: number): Filled => {
    const megabytesPerSecond = (perSecond * recordBytes) / 1e6
    return { megabytesPerSecond, cpuSeconds, megabytes, records: all }
  }
  let atSeconds = cluster.cpuSeconds
  if (tool !== undefined) {
    await tool.produce(bootstrapServers, { recordBytes, acks }, before)
    atSeconds = cluster.cpuSeconds
    const perSecond = await tool.produce(bootstrapServers, { recordBytes, acks }, records)
    return filled(perSecond, cluster.cpuSeconds - atSeconds)
  }
  const options = [
    ...producerOptions(cluster, topic, { recordBytes, acks }, isPrepared),
    ...['--num-records', `${all}`, '--warmup-records', `${before}`],
  ]
  const printed = await kafkaTool('org.apache.kafka.tools.ProducerPerformance', options, {
    onText: text => {
      if (text.includes('In steady state')) atSeconds = cluster.cpuSeconds
    },
  })
  const warm = /^(\d+) steady state records sent, ([\d.]+) records\/sec/m.exec(printed)
  if (warm === null || Number(warm[1]) < records) {
    throw new Error(`not all records were sent: ${printed.slice(-500)}`)
  }
  return filled(Number(warm[2]), cluster.cpuSeconds - atSeconds)
}

function producerOptions(
  { bootstrapServers, directory }: RunningCluster,
  topic: string,
  { recordBytes, acks }: Load,
  isPrepared = false,
): string[] {
  return [
    ...['--bootstrap-server', bootstrapServers.join(','), '--topic', topic],
    ...(isPrepared
      ? ['--payload-file', payloadFile(directory, recordBytes)]
      : ['--record-size', `${recordBytes}`]),
    ...['--throughput', '-1'],
    // The tool announces the steady state one report after it is reached.
    ...['--reporting-interval', '100'],
    ...['--command-property', `acks=${acks}`, ...producerSettings],
  ]
}

/** Writes one payload per line; returns the path. */
function payloadFile(directory: string, recordBytes: number): string {
  const path = join(directory, 'payloads')
  const line = (): string => randomBytes(recordBytes).toString('base64').slice(0, recordBytes)
  writeFileSync(path, Array.from({ length: 100 }, line).join('\n'))
  return path
}

/** MB/s from the time when the consumer has its assignment. */
async function read(
  { bootstrapServers }: RunningCluster,
  topic: string,
  records: number,
  more: readonly string[] = [],
): Promise<number> {
  const printed = await kafkaTool('org.apache.kafka.tools.ConsumerPerformance', [
    ...['--bootstrap-server', bootstrapServers.join(','), '--topic', topic],
    ...['--num-records', `${records}`, '--timeout', '60000', '--hide-header'],
    ...['--group', `read-${process.hrtime.bigint()}`, ...more],
  ])
  // Start, end, MiB, MiB/s, records, records/s, ms to join, ms of fetching, MiB/s of fetching, …
  const columns = printed.trim().split('\n').at(-1)?.split(', ') ?? []
  if (Number(columns[4]) < records) throw new Error(`not all records were read: ${printed}`)
  return Number(columns[8]) * 1.048_576
}
