// Tests `klamm provision`, which creates and updates a cluster from a spec file, including when its
// processes are killed.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import type * as Provision from 'klamm/provision'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { finished, startKlamm } from '../klamm-process.ts'
import { requireBundled } from '../package/bundled.ts'
import { record, restAt } from '../registry/rest.ts'

const { ProvisionedCluster, parseProvision } = requireBundled('klamm/provision') as typeof Provision

let home: string
let port: number

beforeEach(async () => {
  home = temporaryDirectory()
  port = await freePorts(2)
})

afterEach(async () => {
  await provision('destroy', '--yes')
})

function write(more: string): void {
  const text = `
name: lab
network:
  subnets: { zone-a: 127.0.1.0/24, zone-b: 127.0.2.0/24, zone-c: 127.0.3.0/24 }
storage: { size: 1GiB }
access: { listeners: [{ protocol: PLAINTEXT, port: ${port} }] }
${more}`
  writeFileSync(join(home, 'cluster.yaml'), text)
}

function read(): string {
  return readFileSync(join(home, 'cluster.yaml'), 'utf8')
}

async function provision(verb: string, ...options: string[]) {
  const file = join(home, 'cluster.yaml')
  const args = ['provision', verb, '--format', 'json', '--home', home, '-f', file, ...options]
  const { out, ...rest } = await finished(startKlamm(args))
  return { ...rest, out: `${out}` }
}

async function status(): Promise<Provision.ProvisionStatus> {
  return JSON.parse((await provision('status')).out)
}

/** Reads the values of the topic `orders`, using the brokers' current addresses. */
async function texts(): Promise<string[]> {
  const { brokers } = await status()
  const servers = brokers.map(({ host }) => `${host}:${port}`).join(',')
  const { out } = await klamm('-b', servers, 'consume', 'orders', '--from', 'start', '--exit')
  return out.split('\n').slice(0, -1).sort()
}

test('creates a cluster from its spec file, and recovers after its processes are killed', async () => {
  const registry = `schemaRegistry: { port: ${port + 1} }\n`
  write(`${registry}topics: [{ name: orders, partitions: 6 }]`)
  expect(JSON.parse((await provision('plan')).out)[0]).toBe('the cluster is made')
  expect(await provision('apply')).toMatchObject({ code: 0 })
  const made = await status()
  expect(made).toMatchObject({ state: 'ACTIVE', operations: [{ kind: 'create', state: 'done' }] })
  expect(made.brokers.map(({ host }) => host)).toEqual(['127.0.1.1', '127.0.2.1', '127.0.3.1'])
  expect(await provision('plan')).toMatchObject({ out: '[]\n' })
  await using producer = new Kafka({ brokers: `127.0.1.1:${port}` }).producer()
  await producer.send({ topic: 'orders', messages: [{ value: 'one' }, { value: 'two' }] })
  expect(made.schemaRegistryUrls).toEqual([1, 2, 3].map(n => `http://127.0.${n}.1:${port + 1}`))
  await restAt(`http://127.0.1.1:${port + 1}`)('POST /subjects/a/versions', record('A'))

  // Change a config that brokers read only at startup, and kill the supervisor during the resulting
  // rolling restart.
  const config = 'config: { connections.max.reauth.ms: 60000 }'
  write(`${registry}topics: [{ name: orders, partitions: 8 }]\n${config}`)
  const cluster = new ProvisionedCluster(home, 'lab')
  const cut = cluster.apply(parseProvision(read()))
  const isRolling = async () => (await cluster.status())?.state === 'REBOOTING_BROKER' || undefined
  await eventually(isRolling, 'a broker that restarts')
  process.kill(made.pid ?? 0, 'SIGKILL')
  await expect(cut).rejects.toThrow('apply again')
  expect(await status()).toMatchObject({
    state: 'STOPPED',
    operations: [{}, { state: 'interrupted' }],
  })
  expect(await new ProvisionedCluster(home, 'lab').brokerIdUsage()).toEqual({
    count: 3,
    highestId: 3,
  })
  expect(JSON.parse((await provision('plan')).out)).toEqual(['the brokers start'])
  const moved = parseProvision(read().replace('127.0.3.0', '127.0.4.0'))
  await expect(cluster.plan(moved)).rejects.toThrow('subnets cannot be changed')
  expect(await provision('apply')).toMatchObject({ code: 0 })
  expect(await provision('plan')).toMatchObject({ out: '[]\n' })
  expect(await status()).toMatchObject({ state: 'ACTIVE', clusterId: made.clusterId })
  expect(await texts()).toEqual(['one', 'two'])
  expect((await restAt(`http://127.0.3.1:${port + 1}`)('GET /subjects')).body).toEqual(['a'])

  const { pid = 0 } = await status()
  const destroyed = provision('destroy', '--yes')
  const journal = join(home, 'lab', 'provision.json')
  const isUnderWay = async () => {
    return !existsSync(journal) || /"delete"/.test(readFileSync(journal, 'utf8')) || undefined
  }
  await eventually(isUnderWay, 'the deletion')
  // The deletion may already have finished.
  if (existsSync(journal)) process.kill(pid, 'SIGKILL')
  expect(await destroyed).toMatchObject({ code: 0 })
  expect(existsSync(join(home, 'lab'))).toBe(false)
})
