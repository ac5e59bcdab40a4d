// What a broker without a controller finds at the addresses of the others, and the cause that this
// points to. One broker cannot tell a stopped peer from a broken network, so no text claims to.

import { type Address, addressText } from '@klamm/base/env'
import type { MetadataImage } from '../metadata/image/image.ts'
import type { PartitionImage } from '../metadata/image/partition.ts'
import { isPlacedByUser, storedAutopilot } from '../metadata/index.ts'

export type PeerAddress = Address & { readonly kind: 'tcp' }

/** The result of connecting to one address. */
export interface PeerProbe {
  readonly address: PeerAddress
  /** The broker that responded, or else the one that was expected there, if any. */
  readonly brokerId: number | undefined
  /**
   * - `member`: a broker of this cluster.
   * - `empty`: an instance with an empty data directory, which waits to join.
   * - `absent`: the connection was refused, or the address has passed to another broker.
   * - `silent`: any other failure.
   */
  readonly kind: 'member' | 'empty' | 'absent' | 'silent'
  /** Undefined for a member. */
  readonly problem?: string | undefined
  /** The controller that a member follows. */
  readonly controller?: PeerName | undefined
}

/** Probes the given brokers, and the addresses of the settings. Rejects only if `signal` aborts. */
export type ProbePeers = (
  registered: ReadonlyMap<number, PeerAddress>,
  signal: AbortSignal,
) => Promise<readonly PeerProbe[]>

interface PeerName {
  readonly brokerId: number
  readonly address: PeerAddress | undefined
}

export interface PeerState extends PeerName, Pick<PeerProbe, 'kind' | 'problem'> {
  readonly isVoter: boolean
}

export interface PeerStates {
  readonly self: PeerState
  /** The voters first, and then by id. */
  readonly others: readonly PeerState[]
  /** The controller that another broker follows. */
  readonly controller: PeerName | undefined
  readonly isMajorityRunning: boolean
  /** Whether an instance with an empty data directory waits to join. */
  readonly hasReplacements: boolean
}

/** How many brokers a message names. */
const maxNamed = 5

export function peerStates(
  own: PeerName,
  voterIds: readonly number[],
  probes: readonly PeerProbe[],
): PeerStates {
  const self = { ...own, kind: 'member', isVoter: voterIds.includes(own.brokerId) } as const
  const ids = new Set([...voterIds, ...probes.flatMap(({ brokerId }) => brokerId ?? [])])
  ids.delete(own.brokerId)
  const others = [...ids].map((brokerId): PeerState => {
    const found = probes.filter(each => each.brokerId === brokerId)
    const { address, kind, problem } = found.find(isRunning) ?? found[0] ?? neverSeen
    return { brokerId, address, kind, problem, isVoter: voterIds.includes(brokerId) }
  })
  const controllers = probes.flatMap(({ controller }) => controller ?? [])
  const votes = [self, ...others].filter(each => each.isVoter && isRunning(each)).length
  return {
    self,
    others: others.sort((a, b) => Number(b.isVoter) - Number(a.isVoter) || a.brokerId - b.brokerId),
    controller: controllers.find(({ brokerId }) => brokerId !== own.brokerId),
    isMajorityRunning: 2 * votes > voterIds.length,
    hasReplacements: probes.some(({ kind }) => kind === 'empty'),
  }
}

const neverSeen = { address: undefined, kind: 'silent', problem: 'its address is unknown' } as const

export function isRunning({ kind }: Pick<PeerProbe, 'kind'>): boolean {
  return kind === 'member'
}

export function peerName({ brokerId, address }: PeerName): string {
  return `broker ${brokerId}${address === undefined ? '' : ` at ${addressText(address)}`}`
}

export function peerList(peers: readonly PeerState[]): string {
  const names = peers
    .slice(0, maxNamed)
    .map(each => `${peerName(each)}${each.problem === undefined ? '' : ` (${each.problem})`}`)
  const more = peers.length - names.length
  return `${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

/** Whether the others have a quorum, or nothing shows that they have stopped. */
export function mayBeCutOff({
  others,
  controller,
  isMajorityRunning,
  hasReplacements,
}: PeerStates): boolean {
  const suspects = others.filter(({ isVoter }) => isVoter || isMajorityRunning)
  return (
    controller !== undefined || (!hasReplacements && suspects.some(({ kind }) => kind === 'silent'))
  )
}

/** A replica that is still being added may be empty. */
export function lacksRecords({ topics, features }: MetadataImage, brokerId: number): boolean {
  if (features.size === 0) return true
  const holds = ({ replicas, addingReplicas, isr }: PartitionImage): boolean =>
    isr.includes(brokerId) || (replicas.includes(brokerId) && !addingReplicas.includes(brokerId))
  return topics.size > 0 && ![...topics.values()].some(({ partitions }) => partitions.some(holds))
}

/** Whether a broker has no vote, and has no records or is still copying from the only voter. */
export function isDispensable(
  image: MetadataImage,
  brokerId: number,
  voterIds: readonly number[],
): boolean {
  if (voterIds.includes(brokerId)) return false
  if (lacksRecords(image, brokerId)) return true
  if (voterIds.length !== 1 || !storedAutopilot(image).roles?.needed.includes(brokerId))
    return false
  // A broker with a complete copy is needed too while it waits for its vote.
  return [...image.topics.values()].some(({ name, partitions }) => {
    const isMeantForIt = ({ replicas }: PartitionImage): boolean =>
      replicas.includes(brokerId) || !isPlacedByUser(image, name)
    return partitions.some(each => isMeantForIt(each) && !each.isr.includes(brokerId))
  })
}

/** Why the broker has no controller, and what to do. */
export function diagnose(states: PeerStates, lacksRecords = false): string {
  const { self, others, controller, isMajorityRunning } = states
  if (controller !== undefined) {
    return (
      `${peerName(self)} gets no messages from the controller, ${peerName(controller)}, although ` +
      'the cluster has a quorum; check that each can connect to the address of the other: ' +
      'firewall rules, DNS, and peers.advertise'
    )
  }
  const missing = others.filter(each => !isRunning(each))
  const giveWay =
    'stop this instance, move its data directory away, and restore the backup if there is one. ' +
    'It has no records, so a recovery from it would lose them all'
  if (missing.length === 0) {
    return (
      'no controller is elected, although all known brokers respond; check that they can connect ' +
      `to ${peerName(self)} and to each other. A voter with an empty data directory does not ` +
      `count: if the disks of most voters are lost, ${lacksRecords ? giveWay : 'run `klamm recover`'}`
    )
  }
  // A broker that stopped early does not know who got the votes after it.
  const needed = isMajorityRunning
    ? 'the brokers that stopped last may have the votes'
    : 'a majority of the voters is down or out of reach'
  const cause = `${peerName(self)} cannot reach ${peerList(missing)}`
  const remedy =
    'if those are running, check the network and the peer port; if not, start them with their data directories'
  const target = self.address === undefined ? '' : ` -b ${addressText(self.address)}`
  // Recovering a broker that is merely cut off would stop the brokers that still serve.
  if (mayBeCutOff(states)) return `no controller is reachable: ${cause}; ${remedy}`
  const running = others.filter(isRunning)
  const first =
    running.length > 0
      ? `recover from ${peerList(running)} unless their logs say this too; else `
      : ''
  const ifLost = lacksRecords
    ? first + giveWay
    : `keep this instance running and use \`klamm recover${target}\``
  return `no controller is elected, because ${needed}: ${cause}; ${remedy}, or, if those are lost, ${ifLost}`
}
