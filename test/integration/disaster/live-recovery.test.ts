// Recovering from the instance that still runs, after two of three have gone with their disks.

import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Recovery } from '@klamm/broker'
import { startBroker } from '@klamm/cluster'
import { createConsole } from '@klamm/console'
import { expect, test, vi } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'

/** Configured voters without the autopilot, so that a graceful stop hands no vote over. */
async function threeVoters(stack: AsyncDisposableStack) {
  const path = temporaryDirectory()
  const firstPort = await freePorts(3)
  const addresses = [0, 1, 2].map(i => `127.0.0.1:${firstPort + i}`)
  const start = async (id: number, disk = `${id}`) => {
    const broker = await startBroker({
      ...{ mode: 'inline', env: {}, logLevel: 'silent', durability: 'os' },
      ...{ id, cluster: '4kq2Jt0hQ3GmDq0mVvY0dw', voters: Object.fromEntries(addresses.entries()) },
      dataDirectory: join(path, disk),
    })
    stack.defer(() => broker.close({ timeoutMs: 0 }))
    return broker
  }
  const [survivor, ...others] = await Promise.all([start(0), start(1), start(2)])
  await Promise.all([survivor, ...others].map(each => each.ready()))
  const loseOthers = () => Promise.all(others.map(each => each.close({ timeoutMs: 0 })))
  return { survivor, addresses, start, loseOthers }
}

/** Three voters, and broker 3, which `voters` does not list, with a record in `orders`. */
async function withUnlisted(stack: AsyncDisposableStack) {
  const path = temporaryDirectory()
  const firstPort = await freePorts(4)
  const [own, ...addresses] = [0, 1, 2, 3].map(i => `127.0.0.1:${firstPort + i}`)
  const logged: string[] = []
  const note = (fields: object, message: string) =>
    void logged.push(`${message} ${JSON.stringify(fields)}`)
  const start = async (id: number, disk: string) => {
    const broker = await startBroker({
      ...{ mode: 'inline', env: {}, durability: 'os' },
      ...{ id, cluster: '4kq2Jt0hQ3GmDq0mVvY0dw', voters: Object.fromEntries(addresses.entries()) },
      ...(id === 3 && { peers: { advertise: `${own}` } }),
      logger: { debug() {}, info: note, warn: note, error: note },
      dataDirectory: join(path, `${disk}-${id}`),
    })
    stack.defer(() => broker.close({ timeoutMs: 0 }))
    return broker
  }
  const startVoters = (disk: string) => Promise.all([0, 1, 2].map(id => start(id, disk)))
  const [survivor, voters] = await Promise.all([start(3, 'old'), startVoters('old')])
  await Promise.all([survivor, ...voters].map(each => each.ready()))
  const topic = { topic: 'orders', replicaAssignment: [{ partition: 0, replicas: [3, 0, 1] }] }
  await survivor
    .client()
    .admin()
    .createTopics({ topics: [topic] })
  const producer = survivor.client().producer()
  await producer.send({ topic: 'orders', messages: [{ value: 'kept' }] })
  await producer.close()
  const loseVoters = () => Promise.all(voters.map(each => each.close({ timeoutMs: 0 })))
  const count = (text: string) => logged.filter(line => line.includes(text)).length
  return { path, survivor, start, startVoters, loseVoters, count }
}

test('a broker that missed a second founding keeps its records, and says how to recover', async () => {
  await using stack = new AsyncDisposableStack()
  const { path, survivor, start, startVoters, loseVoters, count } = await withUnlisted(stack)
  await loseVoters()
  await survivor.close({ timeoutMs: 0 })
  const second = await startVoters('second')
  await Promise.all(second.map(each => each.ready()))
  const admin = second[0]?.client().admin()
  // Its metadata log outgrows the survivor's, which Raft would take for the same log.
  for (let i = 0; i < 30; i++) await admin?.createTopics({ topics: [{ topic: `new-${i}` }] })

  const back = await start(3, 'old')
  const outcome = await Promise.race([back.ready().then(() => 'joined'), delay(3_000, 'apart')])
  expect(outcome).toBe('apart')
  await eventually(async () => count('founded a second cluster') > 0 || undefined, 'the advice')

  await Promise.all([back, ...second].map(each => each.close({ timeoutMs: 0 })))
  expect(await klamm('recover', join(path, 'old-3'), '--yes')).toMatchObject({ code: 0 })
  expect((await klamm('log', 'dump', join(path, 'old-3'), '--records')).out).toContain('kept')
  const recovered = await start(3, 'old')
  const next = await startVoters('new')
  await Promise.all([recovered, ...next].map(each => each.ready()))
  expect(await next[0]?.client().admin().listTopics()).toEqual(['orders'])
}, 120_000)

test('empty voters form no cluster beside a broker that `voters` does not list', async () => {
  await using stack = new AsyncDisposableStack()
  const { path, survivor, start, startVoters, loseVoters, count } = await withUnlisted(stack)
  await loseVoters()
  const founding = 'creating a new cluster'
  expect(count(founding)).toBe(3)

  // A platform replaces the voters before the operator has noticed.
  const early = await startVoters('early')
  await eventually(
    async () => count(founding) + count('has the data') >= 6 || undefined,
    'a decision',
  )
  expect(count(founding)).toBe(3)
  await Promise.all(early.map(each => each.close({ timeoutMs: 0 })))

  await survivor.close({ timeoutMs: 0 })
  expect(await klamm('recover', join(path, 'old-3'), '--yes')).toMatchObject({ code: 0 })
  const recovered = await start(3, 'old')
  const next = await startVoters('new')
  await Promise.all([recovered, ...next].map(each => each.ready()))
  expect(count(founding)).toBe(3)
  expect(await next[0]?.client().admin().listTopics()).toContain('orders')
}, 120_000)

test('the console recovers; workers go on, a replacement joins, an old disk is fenced', async () => {
  await using stack = new AsyncDisposableStack()
  const { survivor, addresses, start, loseOthers } = await threeVoters(stack)
  const page = stack.use(createConsole({ broker: survivor, token: false }))
  const call = async (path: string, body?: object) => {
    const post = body && { method: 'POST', body: JSON.stringify(body) }
    const headers = { 'content-type': 'application/json' }
    const response = await page.fetch(
      new Request(`http://localhost/api/v1/${path}`, { ...post, headers }),
    )
    return JSON.parse(await response.text())
  }
  const mail = await survivor.client().queue<string, string>('mail')
  mail.worker(({ data }) => data)
  await mail.pause()
  const before = await mail.add('job', 'before')
  expect((await call('operations/recovery')).error.message).toContain('has a quorum')

  await loseOthers()
  const replacement = await start(1, 'new')
  const joined = replacement.ready()
  await eventually(async () => (await call('overview')).mayLackQuorum, 'the offer to recover')
  const plan = await call('operations/recovery')
  expect(plan).toMatchObject({ brokerId: 0, address: addresses[0], losses: [] })
  expect(plan.givenUp[1]).toMatchObject({ address: addresses[2], problem: 'connection refused' })
  const outdated = await call('operations/recovery', { confirm: '0-1-0' })
  expect(outdated.error.message).toContain('not the current one')
  expect(await call('operations/recovery', { confirm: plan.id })).toMatchObject({ id: plan.id })

  await mail.resume()
  expect(await before.waitUntilFinished()).toBe('before')
  expect(await (await mail.add('job', 'after')).waitUntilFinished()).toBe('after')
  await joined
  const returned = start(2).then(async old => Promise.reject(await old.lost))
  await expect(returned).rejects.toThrow('this broker is fenced')
}, 120_000)

test('klamm recover reaches a restarted survivor, which outlives a failed attempt', async () => {
  await using stack = new AsyncDisposableStack()
  const { survivor, addresses, start, loseOthers } = await threeVoters(stack)
  await (await survivor.client().queue('mail')).add('job', 1, { jobId: 'kept' })
  await loseOthers()
  await survivor.close({ timeoutMs: 0 })
  const restarted = await start(0)
  const ready = restarted.ready()
  const args = ['recover', '-b', `${addresses[0]}`, '--timeout', '60']

  const shown = await klamm(...args)
  expect(shown.out + shown.err).toContain(
    `broker 1 at ${addresses[1]}, a voter: connection refused`,
  )
  expect(shown.code).toBe(2)
  expect((await restarted.health()).isReady).toBe(false)
  {
    using _full = vi.spyOn(Recovery.prototype, 'apply').mockRejectedValue(new Error('no space'))
    expect((await klamm(...args, '--yes')).err).toContain('failed on broker 0: no space')
  }
  expect(await klamm(...args, '--yes')).toMatchObject({ code: 0 })
  await ready
  const mail = await restarted.client().queue('mail')
  expect(await mail.getJob('kept')).toMatchObject({ data: 1 })
  expect((await klamm(...args, '--yes')).err).toContain('has a quorum')
}, 120_000)
