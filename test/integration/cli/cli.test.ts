// Runs the klamm command against a cluster as a script would, and checks results on standard
// output, other messages on standard error, and the exit code.

import { text } from 'node:stream/consumers'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { eventually } from '../eventually.ts'
import { klamm as klammCommand } from '../klamm-command.ts'
import { bundledCommand } from '../package/bundled.ts'
import { testCluster } from '../test-cluster.ts'

const dataDirectory = temporaryDirectory()

let cluster: Cluster

beforeAll(async () => {
  // The cluster stores its data on disk, because the health test needs a finite amount of free
  // space.
  cluster = await testCluster({ dataDirectory, durability: 'os' })
  await using producer = cluster.client().producer()
  await klamm('topic', 'create', 'letters', '-p', '2', '-c', 'retention.ms=100000')
  const messages = ['a', 'b', 'c'].map(value => ({ key: 'k', value }))
  await producer.send({ topic: 'letters', messages })
})

afterAll(async () => {
  await cluster?.close()
})

function klamm(...args: string[]) {
  return klammCommand('--brokers', cluster.bootstrapServers.join(','), ...args)
}

async function json(...args: string[]) {
  const { code, out, err } = await klamm('--format', 'json', ...args)
  expect({ code, err }).toEqual({ code: 0, err: '' })
  return JSON.parse(out)
}

test('lists, describes, alters and deletes topics, and adds partitions', async () => {
  await klamm('topic', 'create', 'passing', '-p', '1')
  expect(await json('topic', 'ls')).toMatchObject([{ topic: 'letters' }, { topic: 'passing' }])
  const partitions = await json('topic', 'describe', 'letters')
  expect(partitions).toHaveLength(2)
  expect(partitions.map(({ high }: { high: number }) => high).sort()).toEqual([0, 3])
  const configs = async () => {
    const entries: { name: string }[] = await json('config', 'get', 'topic', 'letters')
    return entries.map(({ name }) => name)
  }
  expect(await configs()).toContain('retention.ms')
  await klamm('topic', 'alter', 'letters', '-c', 'retention.ms=')
  expect(await configs()).not.toContain('retention.ms')
  await klamm('topic', 'partitions', 'passing', '4')
  expect(await json('topic', 'describe', 'passing')).toHaveLength(4)
  const refused = await klamm('topic', 'delete', 'passing')
  expect(refused.code).toBe(2)
  expect(refused.err).toContain('--yes')
  expect((await klamm('topic', 'delete', 'passing', '--yes')).code).toBe(0)
  expect(await json('topic', 'ls')).toMatchObject([{ topic: 'letters' }])
})

test('consume reads to the end; groups commit, report lag, seek and are deleted', async () => {
  const all = ['consume', 'letters', '--from', 'start', '--exit']
  expect(await klamm(...all)).toEqual({ code: 0, out: 'a\nb\nc\n', err: '' })
  expect((await klamm(...all, '-n', '1', '--print', 'key')).out).toBe('k\ta\n')
  await klamm(...all, '--group', 'readers')
  const lags = async () => {
    const rows: { lag: number }[] = await json('group', 'lag', 'readers')
    return rows.reduce((sum, { lag }) => sum + lag, 0)
  }
  expect(await lags()).toBe(0)
  await klamm('group', 'seek', 'readers', '-t', 'letters', '--to', 'start')
  expect(await lags()).toBe(3)
  expect(await json('group', 'describe', 'readers')).toMatchObject({ state: 'Empty', members: [] })
  await klamm('group', 'delete', 'readers', '--yes')
  expect((await klamm('group', 'describe', 'readers')).code).toBe(3)
})

test('deletes the records of a topic before a given time, or all of them', async () => {
  await klamm('topic', 'create', 'diary')
  await using producer = cluster.client().producer()
  const timestamps = [Date.now() - 3_600_000, Date.now()]
  const messages = timestamps.map(timestamp => ({ value: 'x', timestamp }))
  await producer.send({ topic: 'diary', messages })
  const trim = (...args: string[]) => klamm('topic', 'trim', 'diary', ...args)
  expect((await trim('--before', 'end')).err).toContain('--yes')
  const begin = async (before: string) => {
    const { out } = await trim('--yes', '--before', before)
    return JSON.parse(out)
  }
  expect(await begin('30m')).toEqual([{ topic: 'diary', partition: 0, lowWatermark: 1 }])
  expect(await begin('end')).toEqual([{ topic: 'diary', partition: 0, lowWatermark: 2 }])
  expect((await trim('--yes', '--before', 'end', '-p', '7')).code).toBe(3)
})

test('consume exits when its standard output is closed', async () => {
  const args = ['-b', cluster.bootstrapServers.join(','), 'consume', 'letters', '--from', 'start']
  const child = spawn(process.execPath, [bundledCommand, ...args])
  child.stdout.destroy()
  const ended = new Promise(resolve => child.on('close', resolve))
  expect(await text(child.stderr)).toBe('')
  expect(await ended).toBe(0)
})

test('produce exits at a rejected record, although its input is still open', async () => {
  const args = ['-b', cluster.bootstrapServers.join(','), 'produce', 'letters', '-p', '7']
  const child = spawn(process.execPath, [bundledCommand, ...args])
  child.stdin.write('a\n')
  const ended = new Promise(resolve => child.on('exit', resolve))
  expect(await text(child.stderr)).toBe(
    'klamm: line 1: letters has 2 partitions; partition 7 does not exist\n' +
      'klamm: stopped at line 1: 0 records were stored in letters, ' +
      'and nothing from line 1 onward was stored\n',
  )
  expect(await ended).toBe(3)
  child.stdin.destroy()
})

test('quotas are listed, set and deleted', async () => {
  expect((await klamm('quota', 'set', 'producer_byte_rate=5')).code).toBe(2)
  const batch = ['--client-id', 'batch']
  await klamm('quota', 'set', ...batch, 'producer_byte_rate=5000000', 'request_percentage=50')
  await klamm('quota', 'set', '--ip', '', 'connection_creation_rate=1000')
  expect(await json('quota', 'ls')).toEqual([
    { clientId: 'batch', limit: 'producer_byte_rate', value: 5_000_000 },
    { clientId: 'batch', limit: 'request_percentage', value: 50 },
    { ip: null, limit: 'connection_creation_rate', value: 1_000 },
  ])
  await klamm('quota', 'set', ...batch, 'request_percentage=')
  expect(await json('quota', 'ls')).toHaveLength(2)
  await klamm('quota', 'delete', ...batch)
  await klamm('quota', 'delete', '--ip', '')
  expect(await json('quota', 'ls')).toEqual([])
})

test('cluster commands report state, and the exit code of cluster health reflects it', async () => {
  // Mock fetch(), because another program on this machine may be listening on the default health
  // port.
  using healthPage = vi.spyOn(globalThis, 'fetch').mockRejectedValue(new Error('no health page'))
  const { clusterId, brokers } = await json('cluster', 'info')
  expect({ clusterId, brokers }).toEqual({ clusterId: cluster.clusterId, brokers: [1, 2, 3] })
  expect(await json('cluster', 'quorum')).toHaveLength(3)
  expect((await klamm('cluster', 'upgrade')).err).toContain('all features are up to date')
  expect(await json('broker', 'ls')).toMatchObject([{ isFenced: false }, {}, {}])
  expect(await json('reassign', 'status')).toEqual([])
  const move = await klamm('reassign', 'move', 'letters', '0', '3,2,1', '--throttle', '1000000')
  expect(move).toMatchObject({ code: 0, err: expect.stringContaining('has moved') })
  expect((await klamm('reassign', 'unthrottle')).err).toContain('nothing was throttled')
  expect((await klamm('leader', 'elect')).code).toBe(0)
  expect((await klamm('cluster', 'health', '--wait')).code).toBe(0)
  await using admin = cluster.client().admin()
  const lonely = { topic: 'lonely', replicaAssignment: [{ partition: 0, replicas: [3] }] }
  await admin.createTopics({ topics: [lonely] })
  await cluster.stop(3)
  const sick = await klamm('--format', 'table', 'cluster', 'health')
  expect(sick.code).toBe(10)
  expect(sick.out).toContain('broker 3 is offline')
  expect((await klamm('--format', 'table', 'topic', 'describe', 'lonely')).out).toContain('none')
  const broken = [{ brokerId: 3, trouble: 'its disk failed' }]
  const reasonsBy = async (clusterId: string): Promise<string> => {
    healthPage.mockResolvedValue(Response.json({ clusterId, broken }))
    return (await klamm('cluster', 'health')).out
  }
  expect(await reasonsBy(cluster.clusterId)).toContain('broker 3 is offline: its disk failed')
  expect(await reasonsBy('another')).not.toContain('its disk failed')
  await cluster.restart(3)
  expect((await klamm('cluster', 'health', '--wait')).code).toBe(0)
  const queue = await cluster.client().queue('failing', { attempts: 1 })
  const worker = queue.worker(() => Promise.reject(new Error('no')))
  await expect((await queue.add('job', 0)).waitUntilFinished()).rejects.toThrow('no')
  await worker.close()
  const reserve = 'log.dir.min.free.bytes'
  await klamm('config', 'set', 'broker', '', `${reserve}=${2 ** 60}`)
  await eventually(async () => {
    const { out } = await klamm('cluster', 'health')
    return [1, 2, 3].every(id => out.includes(`the disk of broker ${id} is full`)) || undefined
  }, 'full disks')
  expect((await klamm('cluster', 'health')).out).toContain('failing: it has 1 dead letter')
  await klamm('config', 'set', 'broker', '', `${reserve}=`)
  await queue.delete()
  expect((await klamm('cluster', 'health', '--wait')).code).toBe(0)
})

test('missing resources and usage errors have their own exit codes', async () => {
  expect((await klamm('topic', 'describe', 'nothing')).code).toBe(3)
  expect((await klamm('broker', 'drain', '9')).code).toBe(3)
  expect((await klamm('user', 'delete', 'nobody')).code).toBe(3)
  expect(await klamm('consume', 'nothing', '--exit')).toMatchObject({
    code: 3,
    err: 'there is no topic nothing\n',
  })
  const when = await klamm('consume', 'letters', '--from', 'yesterday')
  expect(when).toMatchObject({ code: 2, err: expect.stringContaining('must be a time') })
  const partly = await klamm('topic', 'create', 'letters', 'numbers')
  expect(partly).toMatchObject({ code: 1, err: expect.stringContaining('numbers is created') })
  const misspelt = await klamm('topik')
  expect(misspelt.code).toBe(2)
  expect(misspelt.err).not.toContain('Options:')
  expect(misspelt.err).toContain('Did you mean topic?')
  const script = await klamm('completion', 'bash')
  expect(script.code).toBe(0)
})
