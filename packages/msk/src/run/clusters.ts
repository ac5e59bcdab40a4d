// Runs all stored clusters. Each cluster has one `ClusterRunner` and one block of ports.

import { TaskScope, waitAtMost } from '@klamm/base/env'
import { notFound } from '../errors.ts'
import { stateOf } from '../model/operations.ts'
import type { ClusterRecord, State } from '../model/state.ts'
import { ClusterRunner, type Provisioned, type RunnerContext } from './cluster-runner.ts'
import { PortBlocks } from './port-blocks.ts'

export interface ClustersOptions extends RunnerContext {
  /** Returns a handle to the provisioned cluster with this name, which need not exist yet. */
  readonly provisioned: (id: string) => Provisioned
  readonly lowestPort: number
}

/**
 * How long the server waits at startup for the stored clusters to start, in ms. Clusters that are
 * still starting after this timeout are reported as HEALING.
 */
const startWaitMs = 30_000

export class Clusters implements AsyncDisposable {
  readonly #options: ClustersOptions
  readonly #ports: PortBlocks
  readonly #tasks: TaskScope
  readonly #runners = new Map<string, ClusterRunner>()

  constructor(options: ClustersOptions) {
    this.#options = options
    this.#ports = new PortBlocks(options.lowestPort)
    this.#tasks = new TaskScope((task, error) => options.log.error(task, { error }))
  }

  /** Resumes the stored clusters, and waits for the first attempt to start each of them. */
  async start(): Promise<void> {
    const { store, clock } = this.#options
    const started = store.state.clusters.map(async cluster => {
      void this.#ports.reserve(cluster.firstPort)
      await this.#run(cluster).reconcile()
    })
    await waitAtMost(Promise.all(started), clock, startWaitMs)
  }

  /**
   * Creates a cluster and starts provisioning it. This method reserves a block of ports that begins
   * at `firstPort`. The `add` callback must then insert a `ClusterRecord` with those ports into
   * `draft`.
   */
  async create(add: (draft: State, firstPort: number) => ClusterRecord): Promise<ClusterRecord> {
    const firstPort = await this.#ports.allocate()
    try {
      const cluster = await this.#options.store.update(draft => add(draft, firstPort))
      void this.#run(cluster).reconcile()
      return cluster
    } catch (error) {
      await this.#ports.release(firstPort)
      throw error
    }
  }

  /** Returns the cluster's runner. Throws ApiError if the cluster does not exist. */
  runner(arn: string): ClusterRunner {
    const runner = this.#runners.get(arn)
    if (runner === undefined) throw notFound('cluster', arn, 'clusterArn')
    return runner
  }

  /** Returns the cluster's MSK state and, if the cluster has failed or cannot run, the reason. */
  describe(cluster: ClusterRecord) {
    const runner = this.#runners.get(cluster.arn)
    const state = stateOf(cluster, runner?.isHealthy === true)
    const message = state === 'FAILED' ? cluster.operations.at(-1)?.error : runner?.problem
    const hasInfo = message !== undefined && state !== 'ACTIVE'
    return { state, stateInfo: hasInfo ? { code: 'ProvisioningFailed', message } : undefined }
  }

  /** Waits for running operations to finish, then stops all brokers. Their data is not deleted. */
  async [Symbol.asyncDispose](): Promise<void> {
    await using _ports = this.#ports
    await this.#tasks[Symbol.asyncDispose]()
    const stops = [...this.#runners.values()].map(({ provisioned }) => provisioned.stop())
    for (const each of await Promise.allSettled(stops))
      if (each.status === 'rejected') throw each.reason
  }

  #run({ arn, id, firstPort }: ClusterRecord): ClusterRunner {
    const runner = new ClusterRunner(arn, this.#options.provisioned(id), this.#options)
    this.#runners.set(arn, runner)
    this.#tasks.spawn('running a cluster', async signal => {
      await runner.run(signal)
      this.#runners.delete(arn)
      await this.#ports.release(firstPort)
    })
    return runner
  }
}
