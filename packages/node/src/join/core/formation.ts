// Decides what an instance with an empty data directory does: join a cluster, found one, or wait.
//
// There must never be two clusters (JOIN-1), so silence never counts as "empty", and instances
// that cannot have asked everyone need an operator's permission (JOIN-6). One instance founds, and
// it asks everyone twice: first to see that it is the one, and again after it has set its own state
// to `founding`. Of two instances that both got that far, at least one sees the other's state. See
// docs/internals/design/scaling.md#founding-a-cluster.

export interface NewcomerFacts {
  readonly kind: 'newcomer'
  readonly token: string
  readonly state: 'empty' | 'founding' | 'joining'
  readonly rank: number
}

export interface MemberFacts {
  readonly kind: 'member'
  readonly clusterId: string
  readonly generation: number
  /** The ids of the cluster's recoveries, concatenated. */
  readonly lineage?: string | undefined
  readonly controller?: { readonly brokerId: number } | undefined
  readonly lacksRecords?: boolean
}

/** `absent`: the connection was refused, or the name has no address. `silent`: anything else. */
export interface NoAnswer {
  readonly kind: 'absent' | 'silent'
  readonly problem: string
}

/** What one address answered. */
export interface Sighting {
  readonly address: string
  /**
   * Where the address is from:
   * - `founders`: the first `expect` entries of `join`. Any two sets of founders overlap in these.
   * - `listed`: a later entry of `join`.
   * - `caller`: an instance that has connected to this one recently. It may just have founded.
   */
  readonly source: 'founders' | 'listed' | 'caller'
  readonly answer: NewcomerFacts | MemberFacts | NoAnswer
}

export type Step<S extends Sighting> =
  | { readonly kind: 'wait'; readonly reason: string }
  | { readonly kind: 'found' }
  /** These members of the cluster know a controller. */
  | { readonly kind: 'join'; readonly via: readonly S[] }

/** How many addresses a reason names. */
const maxNamed = 5

/** A load balancer that picks at random skips an instance throughout with a chance below e^-14. */
const surveysPerInstance = 14

/** The lowest rank of an instance that has an operator's permission. */
const permittedRank = 3

/**
 * `expect` is undefined for an instance that must not found a cluster. `sightings` may include the
 * instance itself, and one instance under several addresses. `refusal` is set if the instance lacks
 * a permission that it needs, and says how to give it.
 */
export function nextStep<S extends Sighting>(
  own: NewcomerFacts,
  expect: number | undefined,
  sightings: readonly S[],
  refusal?: string,
): Step<S> {
  const others = new Map<string, NewcomerFacts>()
  for (const { answer } of sightings) {
    if (answer.kind === 'newcomer' && answer.token !== own.token) others.set(answer.token, answer)
  }
  if (sightings.some(({ answer }) => answer.kind === 'member')) return joinStep(sightings)
  const unknown = sightings.filter(
    ({ source, answer: { kind } }) =>
      kind === 'silent' || (kind === 'absent' && source !== 'listed'),
  )
  if (expect === undefined) {
    const silent = sightings.filter(({ answer }) => 'problem' in answer)
    return wait(
      'waiting for an instance of the cluster, because without expect, or with bootstrap false, ' +
        `no new cluster is formed${silent.length === 0 ? '' : `; no answer from ${named(silent)}`}`,
    )
  }
  if (unknown.length > 0) {
    return wait(
      `no answer from ${named(unknown)}, which may have the data of a cluster; to form a new ` +
        'one, run an instance with a dataDirectory at every address that join leads to',
    )
  }
  const witness = sightings.find(
    ({ answer }) => answer.kind === 'newcomer' && answer.state === 'joining',
  )
  if (witness !== undefined) {
    return wait(
      `another instance, at ${witness.address}, has seen an existing cluster; if that cluster is ` +
        'gone for good, restart that instance',
    )
  }
  if (others.size + 1 < expect) {
    return wait(`${others.size + 1} of the ${expect} instances of a new cluster are running`)
  }
  const rivals = [...others.values()]
  const forming = wait('another instance is forming the cluster')
  if (refusal !== undefined)
    return rivals.some(({ rank }) => rank >= permittedRank) ? forming : wait(refusal)
  const isFounder = rivals.every(other => other.state === 'empty' && outranks(own, other))
  return isFounder ? { kind: 'found' } : forming
}

/**
 * Why a survey does not prove that no cluster exists. Undefined if it does: each of the `entries`
 * of `join` is one empty instance, and they are enough for a cluster. `isPool` is set if `join` is
 * one DNS name, which may omit any instance, however many it lists.
 */
export function doubtOf(
  { entries, isPool }: { readonly entries: number; readonly isPool: boolean },
  expect: number,
  sightings: readonly Sighting[],
): string | undefined {
  if (entries === 0) return undefined
  const listed = sightings.filter(({ source }) => source !== 'caller')
  const missing = listed.filter(({ answer }) => 'problem' in answer)
  if (missing.length > 0) return `there is no answer from ${named(missing)}`
  const tokens = new Set(listed.map(({ answer }) => 'token' in answer && answer.token))
  const isList = listed.length === entries && tokens.size === entries && entries >= expect
  return isList && !isPool ? undefined : 'join does not list each instance'
}

/**
 * How many surveys the founder must pass in the state `founding`. An address that no instance
 * advertises may be a load balancer, which shows one instance at a time and can hide a member.
 */
export function surveysNeeded(ownAddress: string, sightings: readonly Sighting[]): number {
  const callers = sightings.filter(({ source }) => source === 'caller')
  const advertised = new Set([ownAddress, ...callers.map(({ address }) => address)])
  const answered = sightings.flatMap(({ address, answer }) =>
    answer.kind === 'newcomer' ? [{ address, token: answer.token }] : [],
  )
  if (answered.every(({ address }) => advertised.has(address))) return 1
  return surveysPerInstance * (new Set(answered.map(({ token }) => token)).size + 1)
}

/**
 * An operator's permission may reach only one instance, which must then be the founder. Next, one
 * among the first entries of `join` is preferred, because nobody forms a second cluster while that
 * instance is away.
 */
export function rankOf(
  token: string,
  expect: number | undefined,
  sightings: readonly Sighting[],
  isPermitted = false,
): number {
  if (expect === undefined) return 0
  const isListed = sightings.some(
    ({ source, answer }) => source === 'founders' && 'token' in answer && answer.token === token,
  )
  return (isPermitted ? permittedRank : 1) + (isListed ? 1 : 0)
}

/**
 * Whether the voters of a member without a controller seem to have been replaced: there is an empty
 * instance for each, and no member knows a controller.
 */
export function areVotersReplaced(voterCount: number, sightings: readonly Sighting[]): boolean {
  const answers = sightings.map(({ answer }) => answer)
  const empty = new Set(answers.flatMap(each => (each.kind === 'newcomer' ? each.token : [])))
  const isLed = answers.some(each => each.kind === 'member' && each.controller !== undefined)
  return !isLed && empty.size >= Math.max(1, voterCount)
}

function joinStep<S extends Sighting>(sightings: readonly S[]): Step<S> {
  const members = sightings.flatMap(sighting => {
    const { answer } = sighting
    return answer.kind === 'member' ? [{ sighting, ...answer }] : []
  })
  const clusters = new Map(members.map(({ clusterId, sighting }) => [clusterId, sighting.address]))
  if (clusters.size > 1) {
    const list = [...clusters].slice(0, maxNamed).map(([id, address]) => `${id} at ${address}`)
    return wait(
      `join leads to ${clusters.size} clusters, which never merge: ${list.join(', ')}; ` +
        'stop the instances of all but one',
    )
  }
  if (sightings.some(({ answer }) => answer.kind === 'newcomer' && answer.state === 'founding')) {
    return wait('another instance is forming the cluster')
  }
  const generation = Math.max(...members.map(member => member.generation))
  const newest = members.find(member => member.generation === generation)
  const rival = members.find(({ lineage = '' }) => !(newest?.lineage ?? '').startsWith(lineage))
  if (rival !== undefined) {
    return wait(
      `the instances at ${newest?.sighting.address} and ${rival.sighting.address} were recovered ` +
        'from different disks, and never merge; stop the instances of one of them',
    )
  }
  const via = members.filter(each => each.generation === generation && each.controller)
  if (via.length > 0) return { kind: 'join', via: via.map(({ sighting }) => sighting) }
  const source = members.find(each => each.generation === generation && !each.lacksRecords)
  const ifLost = source
    ? `run "klamm recover -b ${source.sighting.address}" if their disks are lost`
    : `if their disks are lost, stop the instances at ${named(members.map(it => it.sighting))} and ` +
      'move their data directories away, so that a backup can be restored. They have no records, ' +
      'and a recovery from them would lose all'
  return wait(
    `cluster ${members[0]?.clusterId} has no controller: start a majority of the instances that ` +
      `have its data, or ${ifLost}`,
  )
}

function outranks(own: NewcomerFacts, other: NewcomerFacts): boolean {
  return own.rank === other.rank ? own.token < other.token : own.rank > other.rank
}

function named(sightings: readonly Sighting[]): string {
  const all = new Set(
    sightings.map(({ address, answer }) =>
      'problem' in answer ? `${address} (${answer.problem})` : address,
    ),
  )
  const names = [...all].slice(0, maxNamed)
  const more = all.size - names.length
  return names.join(', ') + (more > 0 ? ` and ${more} more` : '')
}

function wait(reason: string): { readonly kind: 'wait'; readonly reason: string } {
  return { kind: 'wait', reason }
}
