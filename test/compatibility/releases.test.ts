// What each recorded release has stored opens whole. The files under releases/ are never edited.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, string } from '@klamm/client'
import { startCluster } from '@klamm/cluster'
import { ProvisionedCluster } from 'klamm/provision'
import { beforeAll, describe, expect, test } from 'vitest'
import { freePorts } from '../integration/free-ports.ts'
import { klamm } from '../integration/klamm-command.ts'
import { clusterSpec, contentsOf, provisionSpec, users } from './contents.ts'
import {
  committedPayments,
  coordinatorConfig,
  coordinatorContents,
  offsetsOf,
  resizers,
} from './coordinator-contents.ts'
import { mskContents, withMsk } from './msk-contents.ts'
import { afterMigration, drain, queueContents } from './queue-contents.ts'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'

function clientOf(brokers: readonly string[], { name, password }: (typeof users)[number]): Kafka {
  return new Kafka({ brokers, sasl: { mechanism: 'scram-sha-512', username: name, password } })
}

/** The stored passwords and ACLs apply, and the log continues where it ended. */
async function expectUsable(brokers: readonly string[]): Promise<void> {
  await using alice = clientOf(brokers, users[1]).admin()
  expect(await alice.listTopics()).toEqual(['orders'])
  await using producer = clientOf(brokers, users[0]).producer()
  await producer.send({ topic: 'orders', messages: [{ partition: 0, value: 'new' }] })
  expect((await alice.fetchTopicOffsets('orders')).map(({ high }) => high)).toEqual([11, 10, 10])
}

/** Runs `use` on the cluster in `directory`, while the time continues from `startMs`. */
async function openAt(
  directory: string,
  startMs: number,
  use: (kafka: Kafka) => Promise<void>,
): Promise<void> {
  using _ = timeFrom(startMs)
  const spec = clusterSpec(directory, 'fsync')
  const config = { ...spec.config, ...coordinatorConfig }
  await using cluster = await startCluster({ ...spec, config, mode: 'inline' })
  await cluster.ready()
  await use(cluster.client())
}

/** A day later, every job that is left runs once, and finished and cancelled ones do not. */
async function expectQueuesContinue(kafka: Kafka): Promise<void> {
  await using mail = await kafka.queue('mail', { create: false })
  await mail.deadLetters.redrive({ all: true })
  const runs = await drain(mail, 7)
  const expected = ['dead 0', 'delayed 0', 'high 0', 'low 0', 'normal 0', 'retrying 1']
  expect(runs.toSorted()).toEqual([...expected, 'scheduled 0'])
  expect(runs.filter(run => /high|normal|low/.test(run))).toEqual(['high 0', 'normal 0', 'low 0'])
  await using ledger = await kafka.queue('ledger', { create: false })
  expect(await drain(ledger, 3)).toEqual(['retrying 1', 'second 0', 'third 0'])
}

/** The released records are delivered again, and the open transaction ends without a trace. */
async function expectCoordinatorsContinue(kafka: Kafka): Promise<void> {
  const deliveries: string[] = []
  await using consumer = kafka.shareConsumer({ ...resizers, value: string() })
  for await (const { offset, deliveryCount } of consumer.messages()) {
    if (deliveries.push(`${offset} ${deliveryCount}`) === 2) break
  }
  expect(deliveries).toEqual(['1 2', '4 2'])
  await using producer = kafka.producer({ transactionalId: 'commit' })
  await producer.transaction(each => each.send({ topic: 'payments', messages: [{ value: 'new' }] }))
  await expect.poll(() => committedPayments(kafka)).toEqual(['commit', 'new'])
  expect(await offsetsOf(kafka, 'auditors')).toEqual(['images-0 0'])
}

describe.each(releaseNames)('release %s', release => {
  const contents = JSON.parse(readRecorded(release, 'contents.json'))
  let scratch: string

  beforeAll(() => {
    scratch = unpack(release)
  })

  test.each(['fsync', 'os'] as const)('its %s data directory opens intact', async durability => {
    const directory = join(scratch, durability)
    expect(await klamm('log', 'check', directory)).toMatchObject({ code: 0 })
    // Without the users in the spec, they can only come from the data.
    const spec = clusterSpec(directory, durability)
    const config = { ...spec.config, listeners: 'SASL_PLAINTEXT://127.0.0.1:0' }
    await using cluster = await startCluster({ ...spec, users: [], config, mode: 'inline' })
    await cluster.ready()
    const { bootstrapServers } = cluster
    expect(await contentsOf(clientOf(bootstrapServers, users[0]))).toEqual(contents[durability])
    await expectUsable(bootstrapServers)
  })

  test('its provisioned home opens whole', async () => {
    const cluster = new ProvisionedCluster(join(scratch, 'home'), 'lab')
    expect(await cluster.status()).toMatchObject({
      spec: { storage: { size: '1GiB' } },
      operations: [{ id: 1, kind: 'create', state: 'done' }],
    })
    await using stack = new AsyncDisposableStack()
    stack.defer(() => cluster.stop())
    const port = await freePorts(1)
    const operation = await cluster.apply(provisionSpec(port))
    // Nothing is created again: the topics, users and ACLs of the spec are those that were stored.
    const steps = operation?.steps.map(({ what }) => what) ?? []
    expect(steps.filter(what => /declared|admin|alice/.test(what))).toEqual([])
    const brokers = [`127.0.1.1:${port}`]
    expect(await contentsOf(clientOf(brokers, users[0]))).toEqual(contents.home)
    await expectUsable(brokers)
  })

  if (contents.features !== undefined) {
    test('its queues, share state, transactions and KIP-848 groups open whole and continue', async () => {
      const { recordedAtMs, jobIds, queues, coordinators } = contents.features
      const directory = join(scratch, 'features')
      await openAt(directory, recordedAtMs, async kafka => {
        // Later releases may add fields.
        expect(await coordinatorContents(kafka)).toMatchObject({
          ...coordinators,
          features: { ...coordinators.features, 'klamm.version': 8 },
        })
        const expected = release === '0.2.0' ? afterMigration(queues) : queues
        expect(await queueContents(kafka, jobIds)).toMatchObject(expected)
        await using mail = await kafka.queue('mail', { create: false })
        expect(await mail.add('again', {}, { jobId: 'unique' })).toMatchObject({ duplicate: true })
      })
      await openAt(directory, recordedAtMs + 86_400_000, async kafka => {
        await expectQueuesContinue(kafka)
        await expectCoordinatorsContinue(kafka)
      })
    })
  }

  if (contents.msk !== undefined) {
    test('its msk.json opens whole', async () => {
      const path = join(scratch, 'msk', 'msk.json')
      // The stored ports may belong to a parallel test.
      const firstPort = `"firstPort": ${await freePorts(200)}`
      writeFileSync(path, readFileSync(path, 'utf8').replace(/"firstPort": \d+/, firstPort))
      await withMsk(join(scratch, 'msk'), async clients => {
        await expect.poll(() => mskContents(clients)).toMatchObject(contents.msk)
      })
    })
  }
})
