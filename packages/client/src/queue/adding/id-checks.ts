// Checks job ids across the partitions of a job store, since a job goes to the partition of its
// group or key. A client leaves an intent in the partition that it will add the id to, and then
// ends the id's intents in all others. So of two clients at most one can add its job, and neither
// depends on the other (invariant JOB-10). The hold in the id's own partition makes them take
// turns.

import { jobLimits } from '@klamm/protocol/jobs'
import { hasCode } from '../errors/errors.ts'
import { randomId } from '../payloads/records.ts'
import type { Store } from '../store/store.ts'

export interface IdToCheck {
  /** The partition that the id is about to be added to. */
  readonly target: number
  /** Whether another client has had its turn for so long that it may be dead. */
  readonly takesOver: boolean
}

export interface CheckedIds {
  /** The partitions in which ids are reserved. */
  readonly reserved: ReadonlyMap<string, number>
  /** The ids that must be checked again later. */
  readonly contested: ReadonlySet<string>
  readonly intents: ReadonlyMap<string, string>
  /** The jobs in other partitions that must yield their ids to the new ones. */
  readonly earlier: Replaced
  /** Lets other clients add the id. Call it when its job is stored or dropped. */
  release(id: string): void
}

/** `count` is the number of partitions by which the targets were chosen. */
export async function checkIds(
  store: Store,
  given: ReadonlyMap<string, IdToCheck>,
  count: number,
): Promise<CheckedIds> {
  const { leaders, operations } = store
  const token = randomId(leaders.core.env.random, 8)
  const hold = (id: string, more?: IdToCheck): Promise<boolean> =>
    operations.runPastLimit(leaders.partitionOf(id, count), { op: 'hold', id, token, ...more })
  // A hold that is not released expires.
  const release = (id: string): void => void hold(id).catch(() => {})
  const [intents, reserved] = [new Map<string, string>(), new Map<string, number>()]
  const announce = async ([id, check]: [string, IdToCheck]): Promise<boolean> => {
    const intend = operations.runPastLimit(check.target, { op: 'intend', id, token })
    const [intent, isHeld] = await Promise.all([intend, hold(id, check)])
    if (isHeld) intents.set(id, intent)
    return isHeld
  }
  const all = [...given.keys()]
  try {
    const held = await Promise.all([...given].map(announce))
    const unheld = new Set(all.filter((_, i) => !held[i]))
    const used = new Set<string>()
    const contest = async (partition: number, ids: string[]): Promise<readonly boolean[]> => {
      try {
        const found = await operations.runPastLimit(partition, {
          op: 'contest',
          ids,
          partitions: count,
        })
        for (const [i, id] of ids.entries()) if (found[i] === null) used.add(id)
        return found.map(Boolean)
      } catch (error) {
        if (!hasCode(error, 'INVALID_PARTITIONS')) throw error
        for (const id of ids) unheld.add(id)
        return []
      }
    }
    await inEach(count, async partition => {
      const others = [...intents.keys()].filter(id => given.get(id)?.target !== partition)
      const found = await Promise.all([
        ask(others, ids => contest(partition, ids)),
        ask(
          all.filter(id => !intents.has(id)),
          ids => leaders.query(partition, { op: 'reserved', ids }),
        ),
      ])
      for (const [id] of found.flat()) reserved.set(id, partition)
    })
    const contested = new Set([...unheld].filter(id => !reserved.has(id)))
    const moved = [...given].filter(([id]) => used.has(id) && !reserved.has(id))
    const targets = new Map(moved.map(([id, { target }]) => [id, target]))
    const earlier = moved.length > 0 ? await findReplaced(store, targets, count) : new Map()
    return { reserved, contested, intents, earlier, release }
  } catch (error) {
    all.forEach(release)
    throw error
  }
}

export type Replaced = Map<string, { readonly partition: number; readonly number: number }[]>

/**
 * Finds the jobs that new ones will replace in other partitions than their targets. They are found
 * before the new ones are added, so that no two jobs replace each other.
 */
export async function findReplaced(
  { operations }: Store,
  targets: ReadonlyMap<string, number>,
  count: number,
): Promise<Replaced> {
  const replaced: Replaced = new Map()
  await inEach(count, async partition => {
    const others = [...targets.keys()].filter(id => targets.get(id) !== partition)
    const found = await ask(others, ids =>
      operations.runPastLimit(partition, { op: 'unfinished', ids, orLatest: true }),
    )
    for (const [id, number] of found) {
      replaced.set(id, [...(replaced.get(id) ?? []), { partition, number }])
    }
  })
  return replaced
}

function inEach(count: number, work: (partition: number) => Promise<void>): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, partition) => work(partition)))
}

/** Returns the ids whose answer is not false or 0. */
async function ask<T extends boolean | number>(
  all: readonly string[],
  send: (ids: string[]) => Promise<readonly T[]>,
): Promise<[string, T][]> {
  const found: [string, T][] = []
  for (let start = 0; start < all.length; start += jobLimits.items) {
    const ids = all.slice(start, start + jobLimits.items)
    for (const [i, answer] of (await send(ids)).entries()) {
      if (answer) found.push([ids[i] as string, answer])
    }
  }
  return found
}
