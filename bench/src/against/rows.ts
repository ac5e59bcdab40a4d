// The benchmark rows, and the clusters that they share.

import { setTimeout as sleep } from 'node:timers/promises'
import { failOver, latency, threeGroups } from './client.ts'
import { javaConsumer, javaProducer, jsonProducer, kcatProducer } from './loads.ts'
import type { Measurement } from './metrics.ts'
import { perByte, perRequest, type Session } from './session.ts'
import { floor } from './systems/floor.ts'
import type { ProduceSettings, Shape, System } from './systems/system.ts'
import { transactions } from './transactions.ts'

export interface Row {
  readonly name: string
  /** Rows with the same object run in order on one cluster per system and round. */
  readonly shape: Shape
  /** Runs only if `--rows` names it. */
  readonly isOptional?: boolean
  /** It signals one broker, so each needs a process of its own. */
  readonly endsBroker?: boolean
  /** Runs on this system instead of the two that are compared. */
  readonly reference?: System
  /** What a system without Kafka's protocol needs for the row; undefined if it cannot run it. */
  readonly needs?: ProduceSettings | 'nothing'
  measure(session: Session): Promise<Measurement>
}

const warm: Shape = { brokers: 3, durability: 'os' }
const cold: Shape = { brokers: 3, durability: 'fsync' }
const single: Shape = { brokers: 1, durability: 'os' }
const transactional: Shape = { brokers: 3, durability: 'os' }
const plain: Shape = { brokers: 3, durability: 'os' }
const encrypted: Shape = { ...plain, hasTls: true }

const usual: ProduceSettings = { recordBytes: 1_024, acks: 'all' }
const usualLoad = javaProducer(usual)
const defaultBatches = javaProducer(usual, 16_384)
export const largeBatches = kcatProducer(1_024, [
  ...['batch.size=131072', 'linger.ms=5', 'queue.buffering.max.kbytes=65536'],
])
/** librdkafka sends one batch per request. */
export const smallRequests = kcatProducer(100, [
  ...['batch.num.messages=1', 'linger.ms=0', 'sticky.partitioning.linger.ms=0'],
  'queue.buffering.max.messages=1000',
])

export const rows: readonly Row[] = [
  produceRow('produce-1k', warm, usual),
  {
    name: 'floor',
    shape: warm,
    reference: floor,
    measure: async session => perByte(await session.fixed(usualLoad, 1), usualLoad),
  },
  {
    name: 'produce-1k-librdkafka',
    shape: warm,
    measure: async session => perByte(await session.steady(largeBatches), largeBatches),
  },
  { name: 'consume-1k', shape: warm, measure: onWarmCluster(consume) },
  produceRow('produce-100', warm, { ...usual, recordBytes: 100 }),
  ...optional(
    {
      name: 'produce-1k-default-batches',
      shape: warm,
      measure: async session => perByte(await session.steady(defaultBatches), defaultBatches),
    },
    produceRow('produce-10k', warm, { ...usual, recordBytes: 10_240 }),
    produceRow('produce-1k-acks1', warm, { ...usual, acks: '1' }),
  ),
  {
    name: 'produce-small',
    shape: warm,
    measure: async session => perRequest(await session.steady(smallRequests)),
  },
  { name: 'latency', shape: warm, measure: onWarmCluster(latency) },
  failOverRow('kill', { ...plain }, 'SIGKILL'),
  failOverRow('freeze', { ...plain }, 'SIGSTOP'),
  {
    name: 'start',
    shape: cold,
    needs: 'nothing',
    measure: async ({ startSeconds }) => ({ 'start s': startSeconds }),
  },
  { name: 'idle', shape: cold, needs: 'nothing', measure: idle },
  {
    name: 'produce-1k-fsync-cold',
    shape: cold,
    needs: usual,
    measure: async session => perByte(await session.fixed(usualLoad, 2), usualLoad),
  },
  failOverRow('stop-cold', cold, 'SIGTERM'),
  ...optional(
    produceRow('produce-1k-fsync', { ...cold }, usual),
    produceRow('produce-1k-brokers1', single, usual),
    { name: 'transactions-16', shape: transactional, measure: each => transactions(each, 16) },
    { name: 'transactions-1', shape: transactional, measure: each => transactions(each, 1) },
    ...jsonRows(plain, ''),
    { name: 'three-groups', shape: plain, measure: onWarmCluster(threeGroups) },
    ...jsonRows(encrypted, '-tls'),
  ),
]

function optional(...some: readonly Row[]): Row[] {
  return some.map(row => ({ ...row, isOptional: true }))
}

function produceRow(name: string, shape: Shape, needs: ProduceSettings): Row {
  const load = javaProducer(needs)
  const measure = async (session: Session) => perByte(await session.steady(load), load)
  return { name, shape, needs, measure }
}

function failOverRow(name: string, shape: Shape, signal: Parameters<typeof failOver>[1]): Row {
  return { name, shape, endsBroker: true, measure: session => failOver(session, signal) }
}

function jsonRows(shape: Shape, suffix: string): Row[] {
  return ['lz4', 'zstd', 'snappy', 'gzip'].flatMap(codec =>
    (['java', 'librdkafka'] as const).map(client => {
      const load = jsonProducer(client, codec)
      const measure = async (session: Session) => perByte(await session.steady(load), load)
      return { name: `json-${codec}-${client}${suffix}`, shape, measure }
    }),
  )
}

/** For a row whose own load does not warm up the cluster. */
function onWarmCluster(measure: Row['measure']): Row['measure'] {
  return async session => {
    if (session.warmUp === undefined) await session.steady(usualLoad)
    return measure(session)
  }
}

/** The reason for skipping the row on this system, or undefined. */
export function refusal({ tool }: System, { shape, needs, reference }: Row): string | undefined {
  if (tool === undefined || needs === 'nothing' || reference !== undefined) return undefined
  return needs === undefined ? "it does not speak Kafka's protocol" : tool.refusal(shape, needs)
}

/** The rows before it leave only records of 1 KiB. */
async function consume(session: Session): Promise<Measurement> {
  const load = javaConsumer(usual.recordBytes)
  return perByte(await session.steady(load), load)
}

async function idle({ cluster, timing }: Session): Promise<Measurement> {
  // Runtimes take ten seconds or more to release the memory used during start-up.
  await sleep(4 * timing.stepMs)
  return { 'MB idle': cluster.memoryMb }
}
