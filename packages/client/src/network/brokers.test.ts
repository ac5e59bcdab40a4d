// Tests requests to brokers that are healthy, slow, misbehaving, down, moved or restarted.

import { seeds } from '@klamm/base/testing'
import {
  ApiVersions,
  FindCoordinator,
  ListOffsets,
  Metadata,
  type MetadataRequest,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../core.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

const all: MetadataRequest = {
  topics: [],
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
}

function offsetsOf(name: string) {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1 }]
  return { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }], timeoutMs: 0 }
}

/** Opens a client core that has already loaded the broker addresses. */
async function opened(fake: FakeCluster, options = {}) {
  const core = openCore(fake.options(options))
  await fake.settle(core.metadata.refresh())
  await fake.settle(core.metadata.topics('all'))
  return core
}

test('sends a request to an available broker, in the highest version both support', async () => {
  await using fake = new FakeCluster()
  fake.versions(Metadata, [0, 9])
  await using core = openCore(fake.options())
  const response = await fake.settle(core.brokers.request('any', Metadata, all))
  expect(response.brokers.map(({ nodeId }) => nodeId)).toEqual([1, 2, 3])
  expect(fake.requests(Metadata)).toMatchObject([{ version: 9, clientId: 'klamm' }])
  expect(await core.brokers.versionFor('any', Metadata)).toBe(9)
  expect(await core.brokers.versionFor('any', Metadata, { maxVersion: 4 })).toBe(4)
})

test('discards a connection that closes just as it becomes ready', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  await using core = openCore(fake.options())
  fake.once(ApiVersions, (_request, { sleep }) => {
    // Hold back the broker's traffic, so that the response and the close arrive together.
    fake.world.network.clog('broker-1', 'client', 500)
    sleep(100).then(() => fake.disconnect(1))
    return undefined
  })
  const first = await fake.rejection(core.brokers.request('any', Metadata, all))
  expect(first).toMatchObject({ code: 'ERR_CONNECTION', retriable: true })
  await fake.settle(core.brokers.request('any', Metadata, all))
  expect(fake.nowMs).toBeLessThan(1_000)
})

test('an immediate retry after a refused connection succeeds if the broker is back', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  await using core = await opened(fake)
  const ask = () => core.brokers.request(1, Metadata, all, { lane: 'produce' })
  fake.kill(1, { keepLeaders: true })
  const second = ask().catch(() => {
    fake.restart(1)
    return ask()
  })
  const atMs = fake.nowMs
  await fake.settle(second)
  expect(fake.nowMs - atMs).toBeLessThan(1_000)
})

test('respects maxVersion, and passes the chosen version to a body function', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  const versions: number[] = []
  const body = (version: number): MetadataRequest => {
    versions.push(version)
    return all
  }
  await fake.settle(core.brokers.request('any', Metadata, body, { maxVersion: 7 }))
  expect(versions).toEqual([7])
})

test('rejects a request for an API that the broker does not support, without sending it', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  fake.versions(ListOffsets, undefined)
  await using core = await opened(fake)
  const error = await fake.rejection(core.brokers.request(1, ListOffsets, offsetsOf('a')))
  expect(error).toMatchObject({ code: 'ERR_UNSUPPORTED_VERSION', retriable: false })
  expect(error.message).toContain('no version of this API')
})

test('falls back to an older ApiVersions version for an old broker', async () => {
  await using fake = new FakeCluster()
  fake.versions(ApiVersions, [0, 1])
  await using core = openCore(fake.options())
  await fake.settle(core.brokers.request('any', Metadata, all))
  expect(fake.requests(ApiVersions).map(({ version }) => version)).toEqual([1])
})

test('writes a lane’s requests in call order, whether or not it is connected yet', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = await opened(fake)
  const names = ['1', '2', '3', '4', '5', '6']
  const ask = (name: string) =>
    core.brokers.request(1, ListOffsets, offsetsOf(name), { lane: 'fetch' })
  const first = names.slice(0, 3).map(ask)
  await fake.settle(Promise.all(first))
  await fake.settle(Promise.all(names.slice(3).map(ask)))
  const seen = fake.requests(ListOffsets).map(({ request }) => request.topics[0]?.name)
  expect(seen).toEqual(names)
})

test('a stuck request on one lane does not block another lane', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = await opened(fake)
  fake.once(ListOffsets, 'drop')
  const stuck = core.brokers.request(1, ListOffsets, offsetsOf('a'), { lane: 'fetch' })
  stuck.catch(() => {})
  const free = core.brokers.request(1, FindCoordinator, {
    key: 'g',
    keyType: 0,
    coordinatorKeys: ['g'],
  })
  await fake.settle(free)
  expect(fake.nowMs).toBeLessThan(1_000)
})

test.each(['close', 'cut'] as const)(
  'a connection fault (%s) fails the request with a retriable ERR_CONNECTION',
  async how => {
    await using fake = new FakeCluster({ topics: { a: 1 } })
    await using core = await opened(fake)
    fake.once(ListOffsets, how)
    const error = await fake.rejection(core.brokers.request(1, ListOffsets, offsetsOf('a')))
    expect(error).toMatchObject({ code: 'ERR_CONNECTION', retriable: true, brokerId: 1 })
    await fake.settle(core.brokers.request(1, ListOffsets, offsetsOf('a')))
  },
)

test('a malformed response closes the connection and fails all its requests', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = await opened(fake)
  fake.once(ListOffsets, 'garbage')
  const both = [1, 2].map(() => core.brokers.request(1, ListOffsets, offsetsOf('a')))
  for (const error of await fake.rejections(both)) {
    expect(error).toMatchObject({ code: 'ERR_PROTOCOL', retriable: false })
  }
})

test('a request to an unresponsive broker times out and closes the connection', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = await opened(fake, { requestTimeoutMs: 5_000 })
  fake.once(ListOffsets, 'drop')
  const first = core.brokers.request(1, ListOffsets, offsetsOf('a'))
  const second = core.brokers.request(1, ListOffsets, offsetsOf('a'), { timeoutMs: 60_000 })
  const beganMs = fake.nowMs
  expect(await fake.rejections([first, second])).toMatchObject([
    {
      code: 'ERR_REQUEST_TIMEOUT',
      message: 'ListOffsets to broker 1: no response within 5000 ms',
    },
    { code: 'ERR_CONNECTION' },
  ])
  expect(fake.nowMs - beganMs).toBeCloseTo(5_000, 0)
  await fake.settle(core.brokers.request(1, ListOffsets, offsetsOf('a')))
})

test('closes a dead connection even if all its requests have short timeouts', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  await using core = openCore(fake.options())
  await fake.settle(core.metadata.refresh())
  const dead = fake.requests(Metadata)[0]?.connection
  fake.on(Metadata, (_request, { connection }) => (connection === dead ? 'drop' : undefined))
  const refreshed = (): Promise<boolean> => {
    return core.metadata.refresh().then(
      () => true,
      () => false,
    )
  }
  while (!(await fake.settle(refreshed()))) expect(fake.nowMs).toBeLessThan(31_000)
})

test('a short timeout or an abort does not close the connection for other requests', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = await opened(fake)
  fake.delay(1, 500)
  const abort = new AbortController()
  const options = [{ timeoutMs: 100 }, { signal: abort.signal }, {}]
  const [short, aborted, patient] = options.map(each =>
    core.brokers.request(1, ListOffsets, offsetsOf('a'), each),
  )
  expect(await fake.rejection(short!)).toMatchObject({ code: 'ERR_REQUEST_TIMEOUT' })
  abort.abort(new Error('enough'))
  const error = await fake.rejection(aborted!)
  expect(error).toMatchObject({ code: 'ERR_ABORTED', cause: { message: 'enough' } })
  await fake.settle(patient!)
  expect(new Set(fake.requests(ListOffsets).map(({ connection }) => connection)).size).toBe(1)
})

test('sends nothing if the signal is already aborted', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  const signal = AbortSignal.abort(new Error('no'))
  const error = await fake.rejection(core.brokers.request('any', Metadata, all, { signal }))
  expect(error.code).toBe('ERR_ABORTED')
  await fake.run(1_000)
  expect(fake.requests(ApiVersions)).toEqual([])
})

test('reports a refused connection, and reconnects with increasing backoff', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  await using core = await opened(fake)
  fake.kill(1)
  const times: number[] = []
  for (let i = 0; i < 5; i++) {
    const failed = core.brokers.request(1, ListOffsets, offsetsOf('a'), { lane: 'fetch' })
    expect(await fake.rejection(failed)).toMatchObject({ code: 'ERR_CONNECTION', brokerId: 1 })
    times.push(fake.nowMs)
  }
  const waits = times.slice(1).map((ms, i) => ms - (times[i] ?? 0))
  expect(waits[0]).toBeGreaterThan(50)
  expect(waits[3]).toBeGreaterThan(500)
  fake.restart(1)
  await fake.settle(core.brokers.request(1, ListOffsets, offsetsOf('a'), { lane: 'fetch' }))
})

test.each(seeds(4))(
  'dead and unresponsive bootstrap addresses cause little delay (seed %d)',
  async seed => {
    await using fake = new FakeCluster({ brokers: 4, seed })
    fake.kill(1)
    fake.vanish(2)
    fake.vanish(3)
    await using core = openCore(fake.options())
    await fake.settle(core.brokers.request('any', Metadata, all))
    expect(fake.nowMs).toBeLessThan(3_000)
  },
)

test('when no broker is reachable, the error lists every address that was tried', async () => {
  await using fake = new FakeCluster()
  for (const id of [1, 2, 3]) fake.kill(id)
  await using core = openCore(fake.options())
  const error = await fake.rejection(core.brokers.request('any', Metadata, all))
  expect(error).toMatchObject({ code: 'ERR_CONNECTION', retriable: true })
  for (const id of [1, 2, 3]) expect(error.message).toContain(`broker-${id}:9092`)
})

test('avoids a hung broker while another broker is available', async () => {
  await using fake = new FakeCluster({ brokers: 2 })
  await using core = openCore(fake.options())
  await fake.settle(core.brokers.request('any', Metadata, all))
  const [asked] = fake.requests(Metadata)
  fake.once(Metadata, 'drop')
  const late = core.brokers.request('any', Metadata, all, { timeoutMs: 1_000 })
  expect(await fake.rejection(late)).toMatchObject({ code: 'ERR_REQUEST_TIMEOUT' })
  await fake.settle(core.brokers.request('any', Metadata, all))
  expect(fake.requests(Metadata).at(-1)?.brokerId).not.toBe(asked?.brokerId)
})

test('a broker that hangs on one lane is the last choice on all lanes', async () => {
  await using fake = new FakeCluster({ brokers: 2, topics: { a: 1 } })
  await using core = await opened(fake, { requestTimeoutMs: 5_000 })
  const hanging = fake.requests(Metadata).at(-1)?.brokerId ?? 0
  fake.once(ListOffsets, 'drop')
  const lost = core.brokers.request(hanging, ListOffsets, offsetsOf('a'), { lane: 'fetch' })
  expect(await fake.rejection(lost)).toMatchObject({ code: 'ERR_REQUEST_TIMEOUT' })
  await fake.settle(core.brokers.request('any', Metadata, all))
  expect(fake.requests(Metadata).at(-1)?.brokerId).not.toBe(hanging)
})

test('a request to an unknown broker id fails with a retriable error', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  const error = await fake.rejection(core.brokers.request(9, Metadata, all))
  expect(error).toMatchObject({ code: 'ERR_CONNECTION', brokerId: 9, retriable: true })
})

test('reuses the bootstrap connection for later requests to that broker', async () => {
  await using fake = new FakeCluster({ brokers: 1, topics: { a: 1 } })
  await using core = await opened(fake)
  await fake.settle(core.brokers.request(1, ListOffsets, offsetsOf('a')))
  expect(fake.requests(ApiVersions)).toHaveLength(1)
})

test('the error names the protocol when the port speaks TLS or HTTP', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  const { network } = fake.world.node('other').start()
  const replies = [Uint8Array.of(0x15, 3, 1, 0, 2, 2, 70), new TextEncoder().encode('HTTP/1.1 400')]
  const messages: string[] = []
  for (const [i, reply] of replies.entries()) {
    await network.listen({ kind: 'tcp', host: 'other', port: i + 1 }, stream => {
      stream.handle({ onData: () => void stream.write([reply]), onClose() {} })
    })
    await using core = openCore(fake.options({ brokers: `other:${i + 1}` }))
    const error = await fake.rejection(core.brokers.request('any', Metadata, all))
    expect(error).toMatchObject({ code: 'ERR_PROTOCOL', retriable: false })
    messages.push(error.message)
  }
  expect(messages[0]).toContain('TLS')
  expect(messages[1]).toContain('HTTP')
})

test('closing fails pending requests, rejects new ones, and leaks nothing', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const core = await opened(fake)
  core.metadata.watch(['a'])
  await fake.run(1_000)
  fake.on(ListOffsets, () => 'drop')
  const waiting = core.brokers.request(1, ListOffsets, offsetsOf('a'))
  const connecting = core.brokers.request(2, ListOffsets, offsetsOf('a'), { lane: 'fetch' })
  const closed = core[Symbol.asyncDispose]()
  for (const error of await fake.rejections([waiting, connecting])) {
    expect(error).toMatchObject({ code: 'ERR_CLOSED' })
  }
  await fake.settle(closed)
  const late = core.brokers.request(1, ListOffsets, offsetsOf('a'))
  expect(await fake.rejection(late)).toMatchObject({ code: 'ERR_CLOSED' })
  expect(fake.pendingTimers).toBe(0)
  await fake.run(100)
  expect(fake.openConnections).toBe(0)
})

test('the client’s abort signal closes the client', async () => {
  await using fake = new FakeCluster({ topics: { a: 1 } })
  const abort = new AbortController()
  const core = await opened(fake, { signal: abort.signal })
  abort.abort()
  const late = core.brokers.request(1, ListOffsets, offsetsOf('a'))
  expect(await fake.rejection(late)).toMatchObject({ code: 'ERR_CLOSED' })
  expect(core.scope.signal.aborted).toBe(true)
  await fake.run(100)
  expect([fake.pendingTimers, fake.openConnections]).toEqual([0, 0])
})

test('delays requests on a throttled connection for the throttle time (KIP-219)', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  await using core = await opened(fake)
  const events: unknown[] = []
  const listener = (event: unknown): unknown => events.push(event)
  core.diagnostics.throttle.subscribe(listener)
  fake.once(ListOffsets, { throttleTimeMs: 700, topics: [] })
  await fake.settle(core.brokers.request(1, ListOffsets, offsetsOf('t')))
  core.diagnostics.throttle.unsubscribe(listener)
  const startMs = fake.nowMs
  const other = core.brokers.request(1, Metadata, all, { lane: 'fetch' })
  const held = ['a', 'b'].map(name => core.brokers.request(1, ListOffsets, offsetsOf(name)))
  const impatient = core.brokers.request(1, Metadata, all, { timeoutMs: 100 })
  expect(await fake.rejection(impatient)).toMatchObject({ code: 'ERR_REQUEST_TIMEOUT' })
  // The delayed requests survive the loss of the connection.
  fake.disconnect(1)
  await fake.settle(other)
  await fake.settle(Promise.all(held))
  const [, ...later] = fake.requests(ListOffsets)
  expect(later.map(({ request }) => request.topics[0]?.name)).toEqual(['a', 'b'])
  expect(later[0]?.atMs).toBeGreaterThanOrEqual(startMs + 700)
  expect(fake.requests(Metadata).at(-1)?.atMs).toBeLessThan(startMs + 200)
  expect(events).toMatchObject([{ brokerId: 1, lane: 'main', throttleTimeMs: 700 }])
})

test('closing does not wait for the throttle time to elapse', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  const core = await opened(fake)
  fake.once(ListOffsets, { throttleTimeMs: 60_000, topics: [] })
  await fake.settle(core.brokers.request(1, ListOffsets, offsetsOf('t')))
  const held = core.brokers.request(1, ListOffsets, offsetsOf('t'))
  held.catch(() => {})
  await fake.settle(core[Symbol.asyncDispose]())
  expect(await fake.rejection(held)).toMatchObject({ code: 'ERR_CLOSED' })
  expect(fake.pendingTimers).toBe(0)
})
