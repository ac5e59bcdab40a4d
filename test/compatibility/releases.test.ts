// The two compatibility promises, for every recorded release: what it offered is still offered, and
// what it stored opens whole. The files under releases/ are never edited.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { Kafka } from '@klamm/client'
import { startCluster } from '@klamm/cluster'
import { ProvisionedCluster } from '@klamm/cluster/provision'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { freePorts } from '../integration/free-ports.ts'
import { klamm } from '../integration/klamm-command.ts'
import { clusterSpec, contentsOf, provisionSpec, users } from './contents.ts'
import { currentSurface } from './current-surface.ts'
import { missingFrom, parseSurface } from './surface.ts'

const releases = join(import.meta.dirname, 'releases')

function clientOf(brokers: readonly string[], { name, password }: (typeof users)[number]): Kafka {
  return new Kafka({ brokers, sasl: { mechanism: 'scram-sha-512', username: name, password } })
}

/** Makes the data look as it does after a reboot, also on the machine that recorded it. */
function replaceBootIds(directory: string): void {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  const withBootId = files.filter(file => ['.lock', '.unsynced'].includes(basename(file)))
  expect(withBootId).toContain(join('os', 'broker-1', '.unsynced'))
  for (const file of withBootId) {
    const path = join(directory, file)
    const stored: object = JSON.parse(readFileSync(path, 'utf8'))
    writeFileSync(path, JSON.stringify({ ...stored, bootId: 'an earlier boot' }))
  }
}

/** The stored passwords and ACLs apply, and the log continues where it ended. */
async function expectUsable(brokers: readonly string[]): Promise<void> {
  await using alice = clientOf(brokers, users[1]).admin()
  expect(await alice.listTopics()).toEqual(['orders'])
  await using producer = clientOf(brokers, users[0]).producer()
  await producer.send({ topic: 'orders', messages: [{ partition: 0, value: 'new' }] })
  expect((await alice.fetchTopicOffsets('orders')).map(({ high }) => high)).toEqual([11, 10, 10])
}

describe.each(readdirSync(releases))('release %s', release => {
  const read = (name: string): string => readFileSync(join(releases, release, name), 'utf8')
  const contents = JSON.parse(read('contents.json'))
  let scratch: string

  beforeAll(() => {
    scratch = mkdtempSync(join(tmpdir(), 'klamm-release-'))
    execFileSync('tar', ['-xzf', join(releases, release, 'data.tar.gz'), '-C', scratch])
    replaceBootIds(scratch)
  })

  afterAll(() => rmSync(scratch, { recursive: true, force: true }))

  test('its exports, options, flags, configs, routes, metrics and API versions exist', async () => {
    const released = parseSurface(read('surface.txt'))
    released.get('@klamm/cluster')?.get('startCluster')?.get('argument 1')?.set('canary', new Map())
    expect(missingFrom(await currentSurface(released), released)).toEqual([
      '@klamm/cluster > startCluster > argument 1 > canary',
    ])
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
})
