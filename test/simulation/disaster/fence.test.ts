// Which generations connect, and who is fenced (REC-5), on the simulated network.

import type { Address, Env } from '@klamm/base/env'
import { SimWorld } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { generationInMemory } from '../../../packages/node/src/directory/generation.ts'
import { clientGeneration, Fence } from '../../../packages/node/src/peers/fence.ts'
import { checkNotFenced, failWhenFenced } from '../../../packages/node/src/peers/fence-watch.ts'
import { PeerHosts, type PeerHostsOptions } from '../../../packages/node/src/peers/peer-hosts.ts'

const [a, b, c] = ['aaaaaaaa', 'bbbbbbbb', 'cccccccc']
const addressOf = (id: number) => ({ kind: 'tcp', host: `host-${id}`, port: 9192 }) as const

function newWorld() {
  const world = new SimWorld({ seed: 1 })
  const settle = <T>(work: Promise<T>) => world.scheduler.settle(work, 10_000)
  const hosts = (env: Env, brokerId: number, knows: number[], fence: PeerHostsOptions['fence']) =>
    new PeerHosts({
      ...env,
      ...(fence && { fence }),
      clusterId: 'ours',
      brokerId,
      listen: addressOf(brokerId),
      advertised: addressOf(brokerId),
      contacts: new Map<number, Address>(knows.map(id => [id, addressOf(id)])),
      sockets: env.network,
    })
  async function broker(id: number, lineage: string, knows: number[] = [], isBlank = false) {
    const env = world.node(`host-${id}`).start()
    const store = generationInMemory()
    store.write({ lineage })
    const fence = new Fence(store, isBlank)
    const peers = hosts(env, id, knows, fence)
    const accepted = vi.fn()
    await settle(peers.listen(addressOf(id), accepted))
    await settle(peers.clients.listen(addressOf(id), accepted))
    const call = (brokerId: number) =>
      settle(peers.connect({ kind: 'peer', brokerId }).then(() => 'connected', String))
    return { env, store, fence, peers, accepted, call, clock: env.clock }
  }
  return { world, settle, hosts, broker }
}

test.each([
  ['calls', '', a],
  ['is called', '', a],
  ['calls', a, a + b + c],
])('an old member that %s is fenced for good: %j by %j', async (how, before, after) => {
  const { broker } = newWorld()
  const old = await broker(1, before, [2])
  const recovered = await broker(2, after, [1])
  expect(await (how === 'calls' ? old.call(2) : recovered.call(1))).not.toBe('connected')
  expect([old.accepted.mock.calls, recovered.accepted.mock.calls]).toEqual([[], []])
  expect(recovered.fence.signal.aborted).toBe(false)
  expect(old.fence.signal.aborted).toBe(true)
  expect(new Fence(old.store).signal.reason.message).toMatch(/fenced.*Move the data directory/)
})

test.each([
  [a, b],
  [a, b + c],
])('the separate recoveries %s and %s neither connect nor fence', async (first, second) => {
  const { broker } = newWorld()
  const one = await broker(1, first, [2])
  const two = await broker(2, second, [1])
  expect(await one.call(2)).toMatch(/never merge/)
  expect(await two.call(1)).toMatch(/never merge/)
  expect([one.fence.signal.aborted, two.fence.signal.aborted]).toEqual([false, false])
})

test('a fenced member tells an old one that cannot reach the recovered cluster', async () => {
  const { broker, settle } = newWorld()
  await broker(1, a)
  const near = await broker(2, '', [1, 3])
  const far = await broker(3, '')
  const failed = vi.fn()
  const watch = failWhenFenced(near, { failed })
  await near.call(1)
  await settle(Promise.resolve(watch[Symbol.asyncDispose]()))
  expect(failed).toHaveBeenCalledExactlyOnceWith(near.fence.signal.reason)
  expect(far.store.read()).toEqual({ lineage: '', fencedBy: a })
})

test('a returning member asks before it opens, and a silent host does not stop that', async () => {
  const { broker, settle, world } = newWorld()
  await broker(1, '')
  world.node('host-1').freeze(60_000)
  const returning = await broker(2, '', [1])
  await settle(checkNotFenced(returning))
  await broker(3, a)
  const search = async () => [addressOf(3)]
  await expect(settle(checkNotFenced({ ...returning, search }))).rejects.toThrow('is fenced')
})

test('an empty broker adopts a generation, but only until it has connected', async () => {
  const { broker } = newWorld()
  await broker(1, a)
  await broker(2, a + b)
  const empty = await broker(3, '', [1, 2], true)
  expect(await empty.call(1)).toBe('connected')
  expect(empty.store.read()).toEqual({ lineage: a })
  await empty.call(2)
  expect(empty.store.read()).toEqual({ lineage: a, fencedBy: a + b })
})

test('brokers without a generation, and the clients of an old instance, are rejected', async () => {
  const { broker, hosts, settle, world } = newWorld()
  const recovered = await broker(1, a)
  const env = world.node('old').start()
  await settle(hosts(env, 2, [1], undefined).connect({ kind: 'peer', brokerId: 1 }))
  const store = generationInMemory()
  const { clients } = hosts(env, 2, [], clientGeneration(store))
  await expect(settle(clients.connect(addressOf(1)))).rejects.toThrow('replaced this instance')
  expect(recovered.accepted).not.toHaveBeenCalled()
  store.write({ lineage: a })
  await settle(clients.connect(addressOf(1)))
  expect(recovered.accepted).toHaveBeenCalledOnce()
})

test('a broker that `voters` does not list, and its clients, reject a second founding', () => {
  const store = generationInMemory()
  const voter = (brokerId: number, founder: string | undefined, standing = 'started') => {
    return { brokerId, standing, founder }
  }
  const before = new Fence(store, true, [1, 2, 3, 4])
  // Voter 2 has replaced its disk, 3 has yet to found, and 4 runs a release without tokens.
  const met = [voter(1, 'x'), voter(2, ''), voter(3, '', 'waiting'), voter(4, undefined)]
  const later = [voter(1, ''), voter(3, 'y'), voter(4, 'z')]
  expect([...met, ...later].flatMap(each => before.check(each) ?? [])).toEqual([])
  for (const id of [1, 2, 3, 4]) {
    const fence = new Fence(store, false, [1, 2, 3, 4, 5])
    for (const { check } of [{ check: fence.check.bind(fence) }, clientGeneration(store)])
      expect(check(voter(id, 'new'))).toMatch(/second cluster/)
    expect(fence.check(voter(5, 'never met'))).toMatch(/second cluster/)
    expect([fence.check(voter(1, 'x')), fence.signal.aborted]).toEqual([undefined, false])
  }
})
