// Tests how the client finds and caches group and transaction coordinators.

import { type ErrorName, errorCodes, FindCoordinator, type ResponseOf } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../core.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

function refusal(key: string, errorCode: number): ResponseOf<typeof FindCoordinator> {
  const answer = { errorCode, errorMessage: null, nodeId: -1, host: '', port: -1 }
  return { throttleTimeMs: 0, ...answer, coordinators: [{ key, ...answer }] }
}

test('caches a coordinator, and looks it up again after forget()', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  fake.setCoordinator('g', 2)
  expect(await fake.settle(core.coordinators.find('group', 'g'))).toBe(2)
  fake.setCoordinator('g', 3)
  expect(await core.coordinators.find('group', 'g')).toBe(2)
  core.coordinators.forget('group', 'g')
  expect(await fake.settle(core.coordinators.find('group', 'g'))).toBe(3)
  expect(core.brokers.known.get(3)).toMatchObject({ host: 'broker-3' })
})

test('tries another broker when an isolated one keeps reporting no coordinator', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  await fake.settle(core.coordinators.find('group', 'g'))
  const cutOff = fake.requests(FindCoordinator)[0]?.brokerId
  fake.on(FindCoordinator, (_request, { brokerId }) => {
    return brokerId === cutOff ? refusal('g', errorCodes.COORDINATOR_NOT_AVAILABLE) : undefined
  })
  core.coordinators.forget('group', 'g')
  expect(await fake.settle(core.coordinators.find('group', 'g'))).toBe(1)
})

test('ignores a late response from a broker that stalled', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  let isFirst = true
  fake.on(FindCoordinator, async (_request, context) => {
    if (!isFirst) return undefined
    isFirst = false
    await context.sleep(3_000)
    const stale = { nodeId: 9, host: 'broker-9', port: 9092, errorCode: 0, errorMessage: null }
    return { throttleTimeMs: 0, ...stale, coordinators: [{ key: 'g', ...stale }] }
  })
  expect(await fake.settle(core.coordinators.find('group', 'g'))).toBe(1)
  await fake.settle(fake.env.clock.sleep(2_000))
  expect(await fake.settle(core.coordinators.find('group', 'g'))).toBe(1)
  expect(core.brokers.known.has(9)).toBe(false)
})

test.each([
  [4, 6, [['a', 'b', 'c']]],
  [0, 3, [['a'], ['b'], ['c']]],
] as const)('versions %d to %d batch the keys as %j', async (first, last, expected) => {
  await using fake = new FakeCluster()
  fake.versions(FindCoordinator, [first, last])
  await using core = openCore(fake.options())
  for (const [i, key] of ['a', 'b', 'c'].entries()) fake.setCoordinator(key, i + 1)
  const found = ['a', 'b', 'c'].map(key => core.coordinators.find('transaction', key))
  expect(await fake.settle(Promise.all(found))).toEqual([1, 2, 3])
  const asked = fake
    .requests(FindCoordinator)
    .map(({ request, version }) => (version >= 4 ? request.coordinatorKeys : [request.key]))
  expect(asked).toEqual(expected)
})

test.each(['COORDINATOR_NOT_AVAILABLE', 'COORDINATOR_LOAD_IN_PROGRESS'] as const)(
  'retries the lookup after %s',
  async code => {
    await using fake = new FakeCluster()
    await using core = openCore(fake.options())
    fake.once(FindCoordinator, refusal('g', errorCodes[code]))
    fake.once(FindCoordinator, 'close')
    expect(await fake.settle(core.coordinators.find('group', 'g'))).toBe(1)
  },
)

/** For each error that a broker may return, whether the client retries. */
const isAskedAgain: Readonly<Partial<Record<ErrorName, boolean>>> = {
  COORDINATOR_NOT_AVAILABLE: true,
  COORDINATOR_LOAD_IN_PROGRESS: true,
  NOT_COORDINATOR: true,
  REQUEST_TIMED_OUT: true,
  THROTTLING_QUOTA_EXCEEDED: true,
  GROUP_AUTHORIZATION_FAILED: false,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: false,
  CLUSTER_AUTHORIZATION_FAILED: false,
  INVALID_GROUP_ID: false,
  INVALID_REQUEST: false,
  UNSUPPORTED_VERSION: false,
  UNKNOWN_SERVER_ERROR: false,
}

test('each error is either retried or reported immediately with its code', async () => {
  for (const code of Object.keys(errorCodes) as ErrorName[]) {
    if (code === 'NONE') continue
    await using fake = new FakeCluster()
    await using core = openCore(fake.options())
    fake.once(FindCoordinator, refusal('g', errorCodes[code]))
    const found = core.coordinators.find('group', 'g').catch((error: unknown) => error)
    const result = await fake.settle(found)
    const isAgain = result === 1
    expect([code, isAgain]).toEqual([code, isAskedAgain[code] ?? isAgain])
    if (!isAgain) expect(result).toMatchObject({ code, retriable: false })
  }
})

test('fails with COORDINATOR_NOT_AVAILABLE if none is found before the timeout', async () => {
  await using fake = new FakeCluster()
  await using core = openCore(fake.options())
  fake.setCoordinator('g', -1)
  const error = await fake.rejection(core.coordinators.find('group', 'g', { timeoutMs: 3_000 }))
  expect(error.code).toBe('COORDINATOR_NOT_AVAILABLE')
  expect(fake.nowMs).toBeLessThan(3_100)
})
