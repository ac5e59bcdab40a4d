import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type FixtureSpec, useTestCluster } from './index.ts'

describe('isolated tests', () => {
  const cluster = useTestCluster(
    { beforeAll, afterAll, beforeEach, afterEach },
    { isolate: true, topics: { orders: { messages: ['from topics'] } } },
  )
  const endOffset = async () =>
    (await cluster.client().admin().fetchTopicOffsets('orders'))[0]?.high
  beforeAll(() => cluster.seed({ orders: { messages: ['from beforeAll'] } }))
  beforeEach(() => cluster.seed({ orders: { messages: ['from beforeEach'] } }))

  test.each([1, 2])('start with what the hooks have seeded: test %i', async () => {
    expect(await endOffset()).toBe(3)
    await cluster.seed({ orders: { messages: ['from the test'] } })
    await cluster.reset()
    expect(await endOffset()).toBe(2)
    await cluster.seed({ orders: { messages: ['left behind'] } })
    await cluster.kill(1)
  })

  describe('in a nested block', () => {
    let refusal: unknown
    beforeAll(async () => {
      refusal = await cluster.seed({ late: {} }).catch(error => error)
    })

    test('cannot be seeded by its beforeAll', () => {
      expect(String(refusal)).toContain('cannot seed between isolated tests')
    })
  })
})

/** Returns the functions that the fixture gives to the hooks. */
function fixtureOf(spec: FixtureSpec) {
  const runs = new Map<string, () => Promise<void>>()
  const hook = (name: string) => (run: () => Promise<void>) => runs.set(name, run)
  const [before, after] = [hook('before'), hook('after')]
  const hooks = { before, after, beforeEach: hook('beforeEach'), afterEach: hook('afterEach') }
  return { cluster: useTestCluster(hooks, spec), run: async (name: string) => runs.get(name)?.() }
}

test('a write after the fixture’s afterEach does not reach the next test', async () => {
  const { cluster, run } = fixtureOf({ isolate: true, zones: 1 })
  await using stack = new AsyncDisposableStack()
  stack.defer(() => run('after'))
  for (const name of ['before', 'beforeEach', 'afterEach']) await run(name)
  await cluster
    .client()
    .admin()
    .createTopics({ topics: [{ topic: 'late' }] })
  const first = run('beforeEach')
  await expect(run('beforeEach')).rejects.toThrow('isolated tests cannot run concurrently')
  await first
  expect(await cluster.client().admin().listTopics()).toEqual([])
})

test('isolate is refused where it cannot work', () => {
  const hooks = { beforeAll, afterAll, afterEach }
  expect(() => useTestCluster(hooks, { isolate: true })).toThrow("runner's beforeEach")
  expect(() => fixtureOf({ isolate: 'yes' as never })).toThrow('true or false, got yes')
  expect(() => fixtureOf({ isolate: true, mode: 'process' })).toThrow("needs mode 'inline'")
  expect(() => fixtureOf({ isolate: true, dataDirectory: 'data' })).toThrow('remove dataDirectory')
  const backup = { url: 'file:///backup' } as never
  expect(() => fixtureOf({ isolate: true, backup })).toThrow('remove backup')
})
