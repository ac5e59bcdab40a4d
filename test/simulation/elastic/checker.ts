// The invariants of a cluster whose instances come and go.
//
// JOIN-1 all data directories belong to one cluster
// JOIN-2 no broker id is assigned twice
// JOIN-3 nothing acknowledged is lost while a copy survives; see also load.ts
// JOIN-4 soon after the last change, all is fully replicated, and the absent are forgotten

import { replicaConfigs } from '@klamm/protocol/replica-health'
import { demand } from '../violation.ts'
import { partitionsOf } from './autoscaler.ts'
import type { Fleet, Instance } from './fleet.ts'

export class Checker {
  readonly #fleet: Fleet
  readonly #owners = new Map<string, Instance>()

  /** By cluster, oldest first: what DNS showed its founder, if a listed disk had been lost. */
  readonly #foundings = new Map<string, readonly Instance[] | undefined>()
  /** Whether a second cluster has formed where nobody could know of the first. */
  hasBlindFounder = false

  constructor(fleet: Fleet) {
    this.#fleet = fleet
  }

  /** Call after every event. */
  checkIdentities(): void {
    for (const instance of this.#fleet.instances.values()) {
      const identity = instance.process?.membership.identity
      if (identity === undefined || identity === instance.identity) continue
      const { clusterId, brokerId } = identity
      instance.identity = identity
      if (!this.#foundings.has(clusterId))
        this.#foundings.set(clusterId, this.#fleet.hasLostListedDisk ? instance.found : undefined)
      for (const { slot, identity: other = identity } of this.#fleet.instances.values()) {
        if (other.clusterId === clusterId) continue
        this.hasBlindFounder = this.#wasHidden([clusterId, other.clusterId])
        demand('JOIN-1', this.hasBlindFounder, () => {
          return `machine ${instance.slot} is in ${clusterId}, and ${slot} in ${other.clusterId}`
        })
      }
      const owner = this.#owners.get(`${clusterId} ${brokerId}`) ?? instance
      demand('JOIN-2', owner === instance, () => `the id ${brokerId} was assigned twice`)
      this.#owners.set(`${clusterId} ${brokerId}`, instance)
    }
  }

  /**
   * The one exception to JOIN-1 (docs/internals/design/scaling.md#founding-a-cluster): a listed
   * disk was lost, and DNS then showed the founder of the second cluster no instance of the first.
   */
  #wasHidden(clusterIds: readonly string[]): boolean {
    const [first, second] = [...this.#foundings].filter(([id]) => clusterIds.includes(id))
    return second?.[1]?.every(({ identity }) => identity?.clusterId !== first?.[0]) ?? false
  }

  /**
   * The one exception to JOIN-4: a partition must stay offline if every replica that the controller
   * knows to be complete has vanished. With a min ISR of 1, such a replica can commit alone.
   */
  get mustStayOffline(): boolean {
    const { controller, instances } = this.#fleet
    const surviving = new Set([...instances.values()].map(({ identity }) => identity?.brokerId))
    return (controller ? partitionsOf(controller.quorum) : []).some(partition => {
      const complete = [...partition.isr, ...partition.elr, ...partition.lastKnownElr]
      return (
        partition.leader === -1 && complete.length > 0 && !complete.some(id => surviving.has(id))
      )
    })
  }

  checkNothingLost(): void {
    const image = this.#fleet.controller?.quorum.image
    for (const { name } of image?.topics.values() ?? []) {
      const lost = image?.configs.of('topic', name).get(replicaConfigs.lost)
      demand('JOIN-3', lost === undefined, () => `${name} has lost the partitions ${lost}`)
    }
  }

  /** What is still to be done in a cluster of at least three instances, if anything. */
  unsettled(dataBrokers: number): string | undefined {
    const { controller, brokers, instances } = this.#fleet
    if (controller === undefined) return 'there is no controller'
    const { quorum } = controller
    const serving = brokers.filter(broker => broker.isServing).map(broker => broker.brokerId)
    if (serving.length < instances.size) return `only ${serving} of ${instances.size} serve`
    const gone = [...quorum.image.cluster.brokers.keys()].filter(id => !serving.includes(id))
    if (gone.length > 0) return `${gone} are not forgotten`
    const voters = quorum.status.configuration.voters.map(({ nodeId }) => nodeId)
    if (voters.length < 3 || voters.some(id => !serving.includes(id)))
      return `the voters are ${voters}`
    const stores = new Set<number>()
    for (const { name, index, replicas, isr, leader } of partitionsOf(quorum)) {
      if (replicas.length !== 3 || isr.length !== 3)
        return `${name}-${index} has the replicas ${replicas} and the ISR ${isr}`
      const { id } = quorum.image.topics.byName(name) ?? { id: '' }
      const host = brokers.find(({ brokerId }) => brokerId === leader)
      const minIsr = host?.partitions.get(id, index)?.leader?.effectiveMinIsr
      if (minIsr !== 2) return `${name}-${index} has the min ISR ${minIsr}`
      for (const replica of replicas) stores.add(replica)
    }
    if (stores.size > dataBrokers) return `${[...stores]} store data`
    const isApart = dataBrokers === 3 && voters.some(id => !stores.has(id))
    return isApart ? `${[...stores]} store data, but the voters are ${voters}` : undefined
  }
}
