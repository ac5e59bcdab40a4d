// What any broker can say about the autopilot, from its own metadata.

import type { AutopilotBroker, AutopilotStatus } from '@klamm/protocol/autopilot-status'
import { demotedBrokers } from '../image/demotions.ts'
import type { MetadataImage } from '../image/image.ts'
import { noLeader } from '../records/records.ts'
import { holdersOfOffline, notReleased } from './repair.ts'
import { storedAutopilot } from './stored.ts'

/** Undefined if the autopilot is off. */
export function autopilotStatus(
  image: MetadataImage,
  voters: readonly { readonly nodeId: number }[],
): AutopilotStatus | undefined {
  const { roles, blocked, decisions = [] } = storedAutopilot(image)
  if (roles === undefined) return blocked && { brokers: [], awaitedBrokers: 0, blocked, decisions }
  const ids = new Set([...image.cluster.brokers.keys(), ...roles.data])
  const brokers = [...ids]
    .sort((a, b) => a - b)
    .map((brokerId): AutopilotBroker => {
      const role = roles.data.includes(brokerId) ? 'data' : 'standby'
      return {
        brokerId,
        role: roles.leaving.includes(brokerId) ? 'leaving' : role,
        isVoter: voters.some(({ nodeId }) => nodeId === brokerId),
        isNeeded: roles.needed.includes(brokerId),
        awaySinceMs: roles.away.find(each => each.brokerId === brokerId)?.sinceMs ?? -1,
      }
    })
  return { brokers, awaitedBrokers: roles.awaited, blocked: blocked ?? [], decisions }
}

const noRole = 'the autopilot has not given it a role yet'

/**
 * Holds a deploy back while the autopilot restores redundancy, and until the new brokers have the
 * data (PILOT-6). A broker that has been ready
 * stays ready unless redundancy is being restored on it. If all said otherwise, a load balancer
 * would take the whole service out.
 */
export class AutopilotReadiness {
  readonly name = 'autopilot readiness'
  readonly #brokerId: number
  readonly #self: { readonly brokerEpoch: number }
  #hasBeenReady = false
  /** The controller's response can unfence the broker before its own metadata does. */
  #reason: string | undefined = noRole

  /** `self.brokerEpoch` is -1 until the metadata has reached this process's registration. */
  constructor(brokerId: number, self: { readonly brokerEpoch: number }) {
    this.#brokerId = brokerId
    this.#self = self
  }

  /** Why no other broker should be stopped yet; undefined if the autopilot has no objection. */
  get reason(): string | undefined {
    return this.#reason
  }

  publish({ after }: { readonly after: MetadataImage }): void {
    if (this.#self.brokerEpoch < 0 || !after.cluster.isActive(this.#brokerId)) return
    this.#reason = this.#reasonIn(after)
    this.#hasBeenReady ||= this.#reason === undefined
  }

  #reasonIn(image: MetadataImage): string | undefined {
    const { roles, blocked = [] } = storedAutopilot(image)
    if (roles === undefined) return undefined
    const { data, standby, needed, away, arrivals, copying = [] } = roles
    if (this.#hasBeenReady && demotedBrokers(image).includes(this.#brokerId)) return undefined
    if (needed.includes(this.#brokerId)) {
      return data.includes(this.#brokerId)
        ? 'it has yet to receive replicas or a vote'
        : 'it is about to take over from a broker that does not respond'
    }
    if (this.#hasBeenReady) return undefined
    const known = arrivals ? [...arrivals.established, ...arrivals.recent] : [...data, ...standby]
    if (!known.includes(this.#brokerId) || away.some(({ brokerId }) => brokerId === this.#brokerId))
      return noRole
    if (needed.length > 0)
      return `the autopilot is restoring redundancy on broker ${needed.join(', ')}`
    if (copying.length === 0 || !arrivals?.recent.includes(this.#brokerId)) return undefined
    if (arrivals.settled?.includes(this.#brokerId)) return undefined
    const obstacles = blocked.map(({ action, reason }) => `; ${action}: ${reason}`).join('')
    return (
      awaitedPartition(image) ??
      `the data is being copied to broker ${copying.join(', ')}, so that the older instances ` +
        `may stop${obstacles}`
    )
  }
}

/** The first partition that holds up a deploy because no running broker has its records. */
function awaitedPartition(image: MetadataImage): string | undefined {
  const { roles, blocked = [] } = storedAutopilot(image)
  // The autopilot reports a broker as blocked only when it has stopped waiting for it.
  const awaited = (roles?.away ?? [])
    .map(({ brokerId }) => brokerId)
    .filter(id => !blocked.some(({ action }) => action === notReleased(id)))
  if (awaited.length === 0) return undefined
  for (const { name, partitions } of image.topics.values()) {
    for (const [index, partition] of partitions.entries()) {
      if (partition.leader !== noLeader) continue
      const holders = holdersOfOffline({ partition }).filter(id => awaited.includes(id))
      if (holders.length === 0) continue
      const giveUp = name.startsWith('__') ? '' : `, or delete the topic ${name} if that is lost`
      return (
        `${name}-${index} cannot be copied: only broker ${holders.join(' or ')} has all its ` +
        `records, and is down. Start it with its data directory${giveUp}. Otherwise this ` +
        'instance becomes ready without the partition after klamm.autopilot.replace.after.ms'
      )
    }
  }
  return undefined
}
