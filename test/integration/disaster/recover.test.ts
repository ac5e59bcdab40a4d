// `klamm recover` on broker processes: two of three disks are lost, and later turn up again.

import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { bundledCommand } from '../package/bundled.ts'

const directory = temporaryDirectory()

const ids = [1, 2, 3]
const firstPort = await freePorts(2 * ids.length)
const clientsAt = (id: number): string => `127.0.0.1:${firstPort + 2 * id - 2}`
const dataOf = (id: number): string => join(directory, `data-${id}`)

/** `outcome` resolves with 'ready', or with the error output if the process exits first. */
function start(id: number) {
  const file = join(directory, `broker-${id}.json`)
  const voters = ids.map(each => `${each}@127.0.0.1:${firstPort + 2 * each - 1}`).join()
  const cluster = '4kq2Jt0hQ3GmDq0mVvY0dw'
  const config = {
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
  }
  const clients = { listen: clientsAt(id) }
  writeFileSync(file, JSON.stringify({ id, cluster, voters, clients, config, data: dataOf(id) }))
  const child = spawn(process.execPath, [bundledCommand, 'broker', '--config', file])
  let said = ''
  child.stderr.on('data', chunk => {
    said += chunk
  })
  const closed = once(child, 'close')
  const outcome = new Promise<string>(resolve => {
    child.stdout.on('data', chunk => `${chunk}`.includes('ready: broker') && resolve('ready'))
    void closed.then(() => resolve(said))
  })
  return { child, closed, outcome }
}

async function kill({ child, closed }: ReturnType<typeof start>): Promise<void> {
  child.kill('SIGKILL')
  await closed
}

test('a cluster is recovered from one disk, and its old members are fenced', async () => {
  const first = ids.map(start)
  expect(await Promise.all(first.map(each => each.outcome))).toEqual(ids.map(() => 'ready'))
  const kafka = new Kafka({ brokers: [clientsAt(1)] })
  {
    await using admin = kafka.admin()
    await admin.createTopics({
      topics: [{ topic: 'thin', numPartitions: 3, replicationFactor: 1 }],
    })
    await using queue = await kafka.queue<string>('mail')
    await queue.add('send', 'before')
    await eventually(async () => {
      const [topic] = await admin.describeTopics(['mail'])
      return topic?.partitions[0]?.isr.includes(1) || undefined
    }, 'broker 1 in sync')
  }
  expect(await klamm('recover', dataOf(1), '--yes')).toMatchObject({ code: 1, out: '' })
  await Promise.all(first.map(kill))

  const raftFile = join(dataOf(1), 'raft', 'data.mdb')
  const untouched = readFileSync(raftFile)
  const asked = await klamm('recover', dataOf(1), '--json')
  expect(asked).toMatchObject({ code: 2, err: expect.stringContaining('nothing was changed') })
  expect(JSON.parse(asked.out)).toMatchObject({ isRecovered: false, otherBrokers: [2, 3] })
  expect(JSON.parse(asked.out).losses).toContainEqual({
    topic: 'thin',
    copy: 'missing',
    partitions: [expect.any(Number), expect.any(Number)],
  })
  expect(readFileSync(raftFile).equals(untouched)).toBe(true)
  expect(await klamm('recover', dataOf(1), '--yes')).toMatchObject({ code: 0 })

  expect(await start(1).outcome).toBe('ready')
  await using queue = await kafka.queue<string>('mail')
  await queue.add('send', 'after')
  // A new topic, and the first transaction, must not need the lost brokers.
  await using writer = kafka.producer({ transactionalId: 'writer' })
  await writer.transaction(each => each.send({ topic: 'new', messages: [{ value: 'a' }] }))
  const done = new Set<string>()
  queue.worker(job => void done.add(job.data))
  await expect.poll(() => [...done].sort(), { timeout: 60_000 }).toEqual(['after', 'before'])

  for (const { outcome } of [2, 3].map(start)) expect(await outcome).toMatch(/is fenced/)
  for (const id of [2, 3]) rmSync(dataOf(id), { recursive: true })
  for (const { outcome } of [2, 3].map(start)) expect(await outcome).toBe('ready')
  const at = ['-b', clientsAt(1), '--timeout', '90']
  expect(await klamm('reassign', 'replicate', ...at)).toMatchObject({ code: 0 })
  const health = await klamm('cluster', 'health', ...at)
  expect(health).toMatchObject({ code: 10, out: expect.stringContaining('thin-') })
  expect(await klamm('cluster', 'accept-loss', '--yes', ...at)).toMatchObject({ code: 0 })
  expect(await klamm('cluster', 'health', '--wait', ...at)).toMatchObject({ code: 0 })
  await using admin = kafka.admin()
  await eventually(
    async () => (await admin.describeQuorum()).voters.length === 3 || undefined,
    'three voters',
  )
}, 240_000)

test('a directory without records is refused', async () => {
  const [root, port] = [temporaryDirectory(), await freePorts(2)]
  const common = { mode: 'inline', logLevel: 'silent', env: {} } as const
  const member = { cluster: '4kq2Jt0hQ3GmDq0mVvY0dw', voters: `1@127.0.0.1:${port}` }
  const open = (id: number) => {
    const peers = { listen: `127.0.0.1:${port + id - 1}` }
    return startBroker({ ...common, ...member, id, peers, dataDirectory: join(root, `${id}`) })
  }
  {
    await using voter = await open(1)
    await (await voter.client().queue('mail')).add('send', 'kept')
    await using bare = await open(2)
    await bare.ready()
  }
  expect(await klamm('recover', join(root, '2'), '--yes')).toMatchObject({
    code: 1,
    err: expect.stringContaining('a recovery from it would drop them all'),
  })
})

test('a directory without a broker is refused', async () => {
  for (const path of [directory, join(directory, 'missing'), import.meta.filename]) {
    expect(await klamm('recover', path, '--yes')).toMatchObject({ code: 3, out: '' })
  }
})
