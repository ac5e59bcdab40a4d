// The fixture's option `isolate`: each test starts from the state that the first test found.

import { ConfigError } from '@klamm/base/env'
import { obstacleToSnapshots } from '@klamm/cluster/internal/snapshots'
import type { ClusterSnapshot } from './snapshots.ts'
import type { TestCluster, TestClusterSpec } from './test-cluster.ts'

export class Isolation {
  #cluster: TestCluster | undefined
  #start: Promise<ClusterSnapshot> | undefined
  #phase: 'setUp' | 'resetting' | 'test' | 'betweenTests' = 'setUp'

  /** Throws ConfigError if the hooks or the options do not allow isolation. */
  constructor({ beforeEach }: { readonly beforeEach?: unknown }, spec: TestClusterSpec) {
    if (typeof beforeEach !== 'function') {
      throw new ConfigError("isolate needs the test runner's beforeEach: add it to the hooks")
    }
    const obstacle = obstacleToSnapshots({ ...spec, mode: spec.mode ?? 'inline' })
    if (obstacle !== undefined) throw new ConfigError(`isolate ${obstacle}`)
  }

  adopt(cluster: TestCluster): void {
    const { seed, reset } = cluster
    this.#cluster = cluster
    cluster.reset = async snapshot => reset(snapshot === undefined ? await this.#start : snapshot)
    cluster.seed = async topics => {
      if (this.#phase !== 'betweenTests') return await seed(topics)
      throw new ConfigError(
        'cannot seed between isolated tests, because the next reset would undo it: seed before ' +
          'the first test, or in a beforeEach after useTestCluster',
      )
    }
  }

  /**
   * The reset comes before a test and not after it, because some runners call the application's
   * `afterEach` later than the fixture's, and its clients may write when they close.
   */
  async beforeTest(): Promise<void> {
    const cluster = this.#cluster
    if (cluster === undefined) return
    if (this.#phase === 'resetting') {
      throw new ConfigError(
        'isolated tests cannot run concurrently: give each one startTestCluster({ from })',
      )
    }
    this.#phase = 'resetting'
    try {
      this.#start ??= cluster.heal().then(() => cluster.snapshot())
      // Also before the first test, which must not be the only one to find clients still open.
      await cluster.reset()
    } finally {
      this.#phase = 'test'
    }
  }

  afterTest(): void {
    if (this.#phase === 'test') this.#phase = 'betweenTests'
  }
}
