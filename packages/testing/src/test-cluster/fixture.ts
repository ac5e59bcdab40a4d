// Ties a test cluster to the hooks of a test runner, without importing the runner.

import { ConfigError } from '@klamm/base/env'
import { Isolation } from './isolation.ts'
import { startTestCluster, type TestCluster, type TestClusterSpec } from './test-cluster.ts'

type Hook = (run: () => Promise<void>) => unknown

/** The hooks of vitest or Jest, or those of node:test. Only `isolate` needs `beforeEach`. */
export type TestHooks = { readonly beforeEach?: Hook; readonly afterEach: Hook } & (
  | { readonly beforeAll: Hook; readonly afterAll: Hook }
  | { readonly before: Hook; readonly after: Hook }
)

/** The options of a test cluster, and whether its tests are isolated. */
export interface FixtureSpec extends TestClusterSpec {
  /**
   * Resets the cluster before each test, to what `topics` and the `beforeAll` hooks have put into
   * it. Default: false.
   */
  readonly isolate?: boolean | undefined
}

/**
 * Provides a cluster for the tests of a file or `describe` block. The cluster starts before the
 * first test and closes after the last. After each test, injected faults are removed and stopped
 * brokers are restarted. The result can be used only inside tests and hooks.
 */
export function useTestCluster(hooks: TestHooks, options: FixtureSpec = {}): TestCluster {
  const [before, after, afterEach] = checkedHooks(hooks)
  const { isolate = false, ...spec } = options
  if (typeof isolate !== 'boolean') {
    throw new ConfigError(`isolate must be true or false, got ${String(isolate)}`)
  }
  const isolation = isolate ? new Isolation(hooks, spec) : undefined
  let starting: Promise<TestCluster> | undefined
  let cluster: TestCluster | undefined
  before(async () => {
    starting = startTestCluster(spec)
    cluster = await starting
    isolation?.adopt(cluster)
  })
  if (isolation !== undefined) hooks.beforeEach?.(async () => await isolation.beforeTest())
  afterEach(async () => {
    isolation?.afterTest()
    await cluster?.heal()
  })
  after(async () => {
    // Wait for the cluster to finish starting, even if the test runner's `before` hook timed out. A
    // cluster that starts late and is not closed would keep the process alive.
    const started = await starting?.catch(() => undefined)
    cluster = undefined
    await started?.close()
  })
  return new Proxy({} as TestCluster, {
    get(_, name) {
      if (cluster === undefined) {
        // `await` reads the `then` property of any object, and test runners read symbol properties.
        // These reads must not throw, even when the cluster is not running.
        if (typeof name === 'symbol' || name === 'then') return undefined
        throw new ConfigError(
          `cannot use cluster.${name}: the test cluster runs only during tests; use it inside a test or hook`,
        )
      }
      const value: unknown = Reflect.get(cluster, name)
      return typeof value === 'function' ? value.bind(cluster) : value
    },
  })
}

function checkedHooks(hooks: TestHooks): readonly [Hook, Hook, Hook] {
  const all: Partial<Record<string, Hook>> = hooks ?? {}
  const [before, after, { afterEach }] = [
    all.beforeAll ?? all.before,
    all.afterAll ?? all.after,
    all,
  ]
  if (before && after && afterEach) return [before, after, afterEach]
  throw new ConfigError(
    'useTestCluster needs the hooks { beforeAll, afterAll, afterEach } of vitest or Jest, or ' +
      `{ before, after, afterEach } of node:test, got { ${Object.keys(all).join(', ')} }`,
  )
}
