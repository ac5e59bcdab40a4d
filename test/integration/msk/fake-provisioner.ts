// A provisioner without brokers, for testing the MSK API cheaply. It validates specs like the real
// one, and a test can make it hang, fail, crash or expand its volumes.

import { nodeClock } from '@klamm/base/node'
import type { ProvisionSpec, ProvisionStatus } from 'klamm/provision'
import type { Provisioned } from '../../../packages/msk/src/run/cluster-runner.ts'
import { type MskOptions, startMskWith } from '../../../packages/msk/src/start-msk.ts'
import { checkChange, checkProvision } from '../../../packages/provision/src/spec.ts'

export class FakeCluster implements Provisioned {
  spec: ProvisionSpec | undefined
  state: ProvisionStatus['state'] = 'STOPPED'
  expandedBytes: number | undefined
  /** The number of ids used up by brokers that no longer exist. */
  spentIds = 0
  readonly restarted: number[] = []
  /** Runs in `apply` after the spec is stored. */
  duringApply: (spec: ProvisionSpec) => unknown = () => {}

  async status(): Promise<ProvisionStatus | undefined> {
    const { spec, state, expandedBytes } = this
    if (spec === undefined) return undefined
    const zones = Object.keys(spec.network.subnets)
    const count = state === 'STOPPED' ? 0 : zones.length * spec.brokersPerZone!
    const brokers = Array.from({ length: count }, (_, i) => {
      return { brokerId: i + 1, zone: zones[i % zones.length]!, host: '', port: 0, listeners: [] }
    })
    const pid = state === 'STOPPED' ? undefined : 1
    return { pid, state, spec, brokers, expandedBytes, version: '', clusterId: '', operations: [] }
  }

  async brokerIdUsage() {
    const { spec, spentIds } = this
    const count = spec ? Object.keys(spec.network.subnets).length * spec.brokersPerZone! : 0
    return { count, highestId: count + spentIds }
  }

  async apply(spec: ProvisionSpec): Promise<undefined> {
    checkChange(this.spec, checkProvision(spec))
    this.spec = spec
    await this.duringApply(spec)
    this.state = 'ACTIVE'
  }

  async restartBroker(brokerId: number): Promise<void> {
    await this.duringApply(this.spec!)
    this.restarted.push(brokerId)
  }

  topicRequest(): never {
    throw new Error('topics need real brokers')
  }

  async stop(): Promise<void> {
    this.state = 'STOPPED'
  }

  async destroy(): Promise<void> {
    this.spec = undefined
  }
}

export class FakeProvisioner {
  readonly #clusters = new Map<string, FakeCluster>()
  /** The `duringApply` hook of clusters that are created from now on. */
  duringApply: FakeCluster['duringApply'] = () => {}

  /** The cluster with this ARN or id. */
  cluster(arn: string): FakeCluster {
    const id = arn.slice(-12)
    const { duringApply } = this
    const cluster = this.#clusters.get(id) ?? Object.assign(new FakeCluster(), { duringApply })
    this.#clusters.set(id, cluster)
    return cluster
  }

  /** A server whose polls and retries are 50 times as fast. */
  serve(options: MskOptions) {
    const clock = {
      ...nodeClock,
      setTimer: (ms: number, run: () => void) => nodeClock.setTimer(ms / 50, run),
    }
    return startMskWith({ logLevel: 'silent', ...options }, clock, (_, id) => this.cluster(id))
  }
}

/**
 * Blocks the operations of a cluster, or of all new ones, until the returned function is called.
 */
export function hold(target: Pick<FakeCluster, 'duringApply'>): () => void {
  const { promise, resolve } = Promise.withResolvers<void>()
  target.duringApply = () => promise
  return resolve
}
