// Rack-aware replica placement for new partitions. Spreads replicas across zones first, then across
// brokers, to minimize the impact of a zone outage and to balance leadership.

import { assert, present, type Random } from '@klamm/base'

export interface PlacementBroker {
  readonly id: number
  readonly zone: string | undefined
  /**
   * A fenced broker gets replicas only if there are too few unfenced brokers, and is never the
   * preferred leader.
   */
  readonly fenced: boolean
}

/** Replica lists of existing partitions, which the new ones are balanced against. */
export type ExistingReplicas = readonly (readonly number[])[]

export interface PlacementRequest {
  readonly brokers: readonly PlacementBroker[]
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly existing: ExistingReplicas
}

/** One replica list per partition, preferred leader first, or the reason why placement failed. */
export type Placement =
  | { readonly kind: 'placed'; readonly replicas: readonly (readonly number[])[] }
  | { readonly kind: 'impossible'; readonly reason: string }

/** The state of one broker during replica placement. */
interface Candidate {
  readonly id: number
  readonly zone: number
  readonly fenced: boolean
  /**
   * For each position in a replica list, the number of partitions that have this broker at that
   * position. Position 0 is the preferred leader.
   */
  readonly countByPosition: number[]
  replicas: number
  /** Random tie-breaker, drawn again for every partition. */
  tieBreaker: number
}

/**
 * Places the replicas greedily: each replica is assigned to the least loaded broker (see
 * `isBetter`). All brokers without a zone are treated as one zone. The result is deterministic for
 * a given `random`.
 */
export function placeReplicas(request: PlacementRequest, random: Random): Placement {
  const { partitionCount, replicationFactor, brokers } = request
  assert(
    partitionCount > 0 && replicationFactor > 0,
    'partition and replica counts must be positive',
  )
  if (brokers.every(broker => broker.fenced)) {
    return { kind: 'impossible', reason: 'All brokers are fenced or in controlled shutdown.' }
  }
  if (replicationFactor > brokers.length) {
    const reason = `The target replication factor of ${replicationFactor} cannot be reached because only ${brokers.length} broker(s) are registered.`
    return { kind: 'impossible', reason }
  }
  const candidates = candidatesFor(request)
  const replicas: number[][] = []
  for (let i = 0; i < partitionCount; i++) {
    replicas.push(placePartition(candidates, replicationFactor, random))
  }
  return { kind: 'placed', replicas }
}

function candidatesFor({
  brokers,
  existing,
  replicationFactor,
}: PlacementRequest): readonly Candidate[] {
  const zones = new Map<string | undefined, number>()
  const byId = new Map<number, Candidate>()
  for (const { id, zone, fenced } of brokers) {
    const index = zones.getOrInsert(zone, zones.size)
    const countByPosition = new Array<number>(replicationFactor).fill(0)
    byId.set(id, { id, zone: index, fenced, countByPosition, replicas: 0, tieBreaker: 0 })
  }
  for (const ids of existing) {
    ids.forEach((id, place) => {
      const candidate = byId.get(id)
      if (candidate !== undefined) count(candidate, place)
    })
  }
  return [...byId.values()]
}

function placePartition(
  candidates: readonly Candidate[],
  replicationFactor: number,
  random: Random,
): number[] {
  const ids: number[] = []
  const usesOfZone = new Map<number, number>()
  for (const candidate of candidates) candidate.tieBreaker = random.u32()
  for (let place = 0; place < replicationFactor; place++) {
    let best: Candidate | undefined
    for (const candidate of candidates) {
      if (ids.includes(candidate.id)) continue
      if (best === undefined || isBetter(candidate, best, place, usesOfZone)) best = candidate
    }
    const chosen = present(best, 'there must be at least as many brokers as replicas')
    ids.push(chosen.id)
    count(chosen, place)
    usesOfZone.set(chosen.zone, (usesOfZone.get(chosen.zone) ?? 0) + 1)
  }
  return ids
}

/** Prefers unfenced brokers, then zones with fewer replicas of this partition, then lower load. */
function isBetter(
  a: Candidate,
  b: Candidate,
  place: number,
  usesOfZone: ReadonlyMap<number, number>,
): boolean {
  if (a.fenced !== b.fenced) return !a.fenced
  const inZone = (usesOfZone.get(a.zone) ?? 0) - (usesOfZone.get(b.zone) ?? 0)
  if (inZone !== 0) return inZone < 0
  const here = (a.countByPosition[place] ?? 0) - (b.countByPosition[place] ?? 0)
  if (here !== 0) return here < 0
  if (a.replicas !== b.replicas) return a.replicas < b.replicas
  return a.tieBreaker < b.tieBreaker
}

function count(candidate: Candidate, place: number): void {
  candidate.replicas += 1
  candidate.countByPosition[place] = (candidate.countByPosition[place] ?? 0) + 1
}
