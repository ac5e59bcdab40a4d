// The fault `corruptDisk`, and what a broker without others does about damage.

import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import type { Cluster, DiskCorruption } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { startKlamm } from '../klamm-process.ts'
import { testCluster } from '../test-cluster.ts'

const topic = 'orders'
const values = ['first', 'second', 'third']

async function fill(cluster: Cluster): Promise<void> {
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
  await using producer = cluster.client().producer()
  for (const value of values) await producer.send({ topic, messages: [{ value }] })
}

async function readAll(cluster: Cluster): Promise<string[]> {
  const options = { groupId: 'reader', topics: [topic], fromBeginning: true, autoCommit: false }
  await using consumer = cluster.client().consumer(options)
  const read: string[] = []
  for await (const { value } of consumer.messages()) {
    if (read.push(Buffer.from(value ?? []).toString()) === values.length) break
  }
  return read
}

async function describe(cluster: Cluster) {
  await using admin = cluster.client().admin()
  return (await admin.describeTopics([topic]))[0]?.partitions[0]
}

test.each(['memory', 'files'])('a broker in %s repairs each kind of damage', async where => {
  const dataDirectory = where === 'files' ? temporaryDirectory() : undefined
  await using cluster = await testCluster({ dataDirectory, logLevel: 'silent' })
  await fill(cluster)
  const corruptions: readonly [Omit<DiskCorruption, 'brokerId'>, string][] = [
    [{}, 'segment-'],
    [{ how: 'delete', target: 'identity' }, 'meta'],
    [{ how: 'truncate', target: 'metadata' }, 'raft'],
    [{ how: 'flipBit', seed: 3 }, 'segment-'],
  ]
  for (const [corruption, file] of corruptions) {
    await expect.poll(async () => (await describe(cluster))?.isr).toHaveLength(3)
    expect(await cluster.faults.corruptDisk({ brokerId: 2, ...corruption })).toContain(file)
    await cluster.faults.moveLeader({ topic, to: 2 })
    expect(await readAll(cluster)).toEqual(values)
  }
  expect(cluster.failures).toEqual([])
})

test('refuses bad input, and leaves the broker as it was', async () => {
  await using cluster = await testCluster({ zones: 1 })
  const refused: readonly [unknown, string][] = [
    [undefined, 'the options of faults.corruptDisk() must be an object'],
    [{}, 'brokerId must be the id of a broker (1), got undefined'],
    [{ brokerId: 1, targte: 'log' }, "did you mean 'target'"],
    [{ brokerId: 1, target: 'raft' }, 'target must be one of log, metadata, identity'],
    [{ brokerId: 1, how: 1 }, 'how must be one of overwrite, flipBit, truncate, delete, got 1'],
    [{ brokerId: 1, seed: 0.5 }, 'seed must be an integer'],
    [{ brokerId: 1, target: 'jobs' }, 'cannot corrupt the jobs of broker 1, which has stored none'],
  ]
  for (const [given, message] of refused) {
    await expect(cluster.faults.corruptDisk(given as DiskCorruption)).rejects.toThrow(message)
  }
  expect(cluster.brokers).toHaveLength(1)
  await cluster.stop(1)
  await cluster.faults.corruptDisk({ brokerId: 1, target: 'metadata' })
  expect(cluster.brokers).toHaveLength(0)
})

test('a lone broker repairs what it has a copy of, and otherwise says what to do', async () => {
  const spec = { zones: 1, dataDirectory: temporaryDirectory(), logLevel: 'silent' } as const
  const first = await testCluster(spec)
  await fill(first)
  await first.close()
  writeFileSync(join(spec.dataDirectory, 'cluster.json'), Buffer.alloc(300, 0xff))
  await using cluster = await testCluster(spec)
  expect(cluster.clusterId).toBe(first.clusterId)
  await cluster.faults.corruptDisk({ brokerId: 1, target: 'identity' })
  expect(await readAll(cluster)).toEqual(values)
  await expect(cluster.faults.corruptDisk({ brokerId: 1, target: 'metadata' })).rejects.toThrow(
    /raft has a corrupt page \d+, and no other broker has a copy.*replace the directory with a backup/,
  )
})

test('a lone broker that has lost a segment after a crash does not start empty', async () => {
  const dataDirectory = temporaryDirectory()
  await using cluster = await testCluster({ zones: 1, dataDirectory, logLevel: 'silent' })
  await fill(cluster)
  await cluster.kill(1)
  rmSync(join(dataDirectory, 'broker-1', 'segment-0000000000'), { recursive: true })
  await cluster.restart(1)
  await expect.poll(() => describe(cluster)).toMatchObject({ leaderId: -1 })
})

test('klamm broker rebuilds a corrupt page of its batch index without exiting', async () => {
  const [data, port] = [temporaryDirectory(), await freePorts(2)]
  const [clients, peers] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`]
  const addresses = { clients: { listen: clients }, peers: { listen: peers }, voters: { 1: peers } }
  const settings = {
    id: 1,
    cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
    data,

    ...addresses,
  }
  const file = join(temporaryDirectory(), 'broker.yaml')
  writeFileSync(file, JSON.stringify(settings))
  const run = async (use: (kafka: Kafka) => Promise<void>): Promise<string> => {
    const { child, code, err } = startKlamm(['broker', '--config', file])
    let log = ''
    child.stdout
      .removeAllListeners('readable')
      .resume()
      .on('data', chunk => {
        log += chunk
      })
    await expect.poll(() => log + err()).toContain('ready: broker 1')
    await use(new Kafka({ brokers: [clients] }))
    child.kill()
    expect(await code).toBe(0)
    return log
  }
  const messages = Array.from({ length: 4_200 }, (_, i) => ({ partition: i % 20, value: `${i}` }))
  await run(async kafka => {
    await using admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic, numPartitions: 20 }] })
    await using producer = kafka.producer({ batchBytes: 1 })
    await producer.send({ topic, messages })
  })
  // The rows of every page, which a start does not read.
  const path = join(data, 'index', 'data.mdb')
  const bytes = readFileSync(path)
  for (let at = 0; at < bytes.length; at += 4_096) {
    if (bytes.readUInt32LE(at) === at / 4_096 && bytes[at + 18] === 4)
      bytes.fill(7, at + 99, at + 199)
  }
  writeFileSync(path, bytes)
  const log = await run(async kafka => {
    await using consumer = kafka.consumer({ groupId: 'all', topics: [topic], fromBeginning: true })
    const read = new Set<string>()
    for await (const { value } of consumer.messages()) {
      if (read.add(Buffer.from(value ?? []).toString()).size === messages.length) break
    }
  })
  expect(log).toContain('rebuilding the batch index')
  expect(log).toContain('restarting the broker to rebuild its batch index')
})
