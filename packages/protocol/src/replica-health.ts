// What can be wrong with a partition's replicas, and the topic configs that say so. Brokers and
// tools classify partitions with the same function.

export const replicaConfigs = {
  /** Health checks report a partition with fewer replicas than this. */
  expected: 'klamm.expected.replicas',
  /** The partitions that lost their last complete replica, as ranges such as `0-2,7`. */
  lost: 'klamm.lost.partitions',
  minInSync: 'min.insync.replicas',
  /** The main topic of the queue whose jobs the topic holds. */
  queue: 'klamm.queue.group',
} as const

export type PartitionProblem =
  'offline' | 'underMinIsr' | 'lost' | 'underReplicated' | 'fewReplicas'

export interface PartitionReplicas {
  readonly partition: number
  /** -1 if there is no leader. */
  readonly leaderId: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

type Range = readonly [first: number, last: number]

/** What a topic's configs ask of its replicas. A config that is unknown asks nothing. */
export interface ReplicaSettings {
  readonly minInSync: number
  readonly expected: number
  readonly lost: readonly Range[]
  readonly queue?: string | undefined
}

/** `config` returns the topic's effective value of a config. */
export function replicaSettings(
  config: (name: string) => string | null | undefined,
): ReplicaSettings {
  return {
    minInSync: Number(config(replicaConfigs.minInSync) ?? 0),
    expected: Number(config(replicaConfigs.expected) ?? 0),
    lost: rangesIn(config(replicaConfigs.lost) ?? ''),
    queue: config(replicaConfigs.queue) || undefined,
  }
}

export function problemsOf(
  { partition, leaderId, replicas, isr }: PartitionReplicas,
  { minInSync, expected, lost }: ReplicaSettings,
): PartitionProblem[] {
  const problems: PartitionProblem[] = []
  if (leaderId < 0) problems.push('offline')
  // As for produce requests, min.insync.replicas is capped at the number of replicas.
  else if (isr.length < Math.min(minInSync, replicas.length)) problems.push('underMinIsr')
  if (lost.some(([first, last]) => first <= partition && partition <= last)) problems.push('lost')
  if (isr.length < replicas.length) problems.push('underReplicated')
  if (replicas.length < expected) problems.push('fewReplicas')
  return problems
}

/** Counts the partitions with each problem, and names the first five. */
export class ProblemTally {
  readonly found: Record<
    PartitionProblem,
    { count: number; readonly examples: string[]; queues?: string[] }
  > = {
    offline: { count: 0, examples: [] },
    underMinIsr: { count: 0, examples: [] },
    lost: { count: 0, examples: [] },
    underReplicated: { count: 0, examples: [] },
    fewReplicas: { count: 0, examples: [] },
  }

  add(topic: string, replicas: PartitionReplicas, settings: ReplicaSettings): void {
    for (const problem of problemsOf(replicas, settings)) {
      const found = this.found[problem]
      found.count += 1
      const { queues = [] } = found
      if (settings.queue && queues.length < maxExamples && !queues.includes(settings.queue))
        found.queues = [...queues, settings.queue]
      // The user's own topics come before internal ones.
      const internal = found.examples.findIndex(each => each.startsWith('__'))
      const place = internal < 0 || topic.startsWith('__') ? found.examples.length : internal
      if (place >= maxExamples) continue
      found.examples.splice(place, 0, `${topic}-${replicas.partition}`)
      found.examples.splice(maxExamples)
    }
  }
}

const maxExamples = 5

/** More ranges than this are replaced by one that covers them all, so the value stays short. */
const maxRanges = 1_000

/** Adds `partitions` to a value of `klamm.lost.partitions`. */
export function withLostPartitions(value: string, partitions: readonly number[]): string {
  const all = [...rangesIn(value), ...partitions.map((each): Range => [each, each])]
  const merged: [number, number][] = []
  for (const [first, last] of all.sort(([a], [b]) => a - b)) {
    const previous = merged.at(-1)
    if (previous === undefined || first > previous[1] + 1) merged.push([first, last])
    else previous[1] = Math.max(previous[1], last)
  }
  if (merged.length > maxRanges) return `${merged[0]?.[0]}-${merged.at(-1)?.[1]}`
  return merged.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(',')
}

export function problemWithLostPartitions(value: string): string | undefined {
  const count = value === '' ? 0 : value.split(',').length
  if (count <= maxRanges && rangesIn(value).length === count) return undefined
  return `must be at most ${maxRanges} partition numbers or ranges, such as 0-2,7`
}

function rangesIn(value: string): Range[] {
  return value.split(',').flatMap((text): Range[] => {
    const [, first, last = first] = /^\s*(\d{1,9})(?:-(\d{1,9}))?\s*$/.exec(text) ?? []
    return first === undefined ? [] : [[Number(first), Number(last)]]
  })
}
