// Remembers the points that the runs of one `simulate` call have passed, and chooses those at which
// the next run gets its faults. See docs/internals/design/testing.md#aimed-faults.

import { seededRandom } from '@klamm/base'

export type AimedKind = 'kill' | 'pause' | 'delay' | 'fail'
/** The faults that fit a point. One with a higher rank waits until others have had more tries. */
export type Ranks = Readonly<Partial<Record<AimedKind, number>>>

export interface Place {
  /** Outside handlers, the name of the program. */
  readonly handler: string
  readonly name: string
}

interface Point {
  readonly handler: string
  /** A score is the rank plus the tries so far. A chosen fault is due from the pass `dueAt` on. */
  readonly targets: { readonly kind: AimedKind; score: number; dueAt?: number | undefined }[]
  /** How often this run has passed it while faults were injected. */
  passes: number
  /** The fewest passes of an earlier run that reached it; 0 if none has. */
  fewest: number
  isHit: boolean
}

/** Per run. A fault can cost a job one of its attempts, of which it has 5 by default. */
const budget: Readonly<Record<AimedKind, number>> = { kill: 3, pause: 1, delay: 2, fail: 2 }
/** The names of steps and jobs may contain ids, so there can be any number of points. */
const maxPoints = 1_000

export class Aim {
  readonly points = new Map<string, Point>()
  readonly counts = { faults: 0, kills: 0, pauses: 0, failures: 0, redeliveries: 0 }
  #random = seededRandom(0)
  #left = { ...budget }

  /** Chooses the faults of the next run: those with the lowest scores. */
  plan(seed: number): void {
    this.#random = seededRandom(`aim ${seed}`)
    this.#left = { ...budget }
    const all = [...this.points.values()].flatMap(point => {
      if (point.passes > 0) point.fewest = Math.min(point.passes, point.fewest || point.passes)
      point.passes = 0
      const extra = 0.2 * (Number(point.isHit) + this.#random.float())
      return point.targets.map(target => ({ target, point, order: target.score + extra }))
    })
    const open = { ...budget }
    for (const { target, point } of all.sort((a, b) => a.order - b.order)) {
      const isWorthTime = target.score < 2.5 || open[target.kind] === budget[target.kind]
      const isChosen = point.fewest > 0 && isWorthTime && open[target.kind]-- > 0
      // An early pause leaves more work with which the other instance can get ahead.
      const last = target.kind === 'pause' && seed % 2 === 0 ? point.fewest / 2 : point.fewest
      target.dueAt = isChosen ? 1 + this.#random.below(Math.ceil(last)) : undefined
      // A part of a try, so that a point which is no longer reached does not hold up the others.
      if (isChosen) target.score += 0.25
    }
  }

  /** Notes that a program passes a point. `possible` is undefined once the faults have ended. */
  choose(
    { handler, name }: Place,
    ranks: Ranks,
    isRepeat: boolean,
    possible?: readonly AimedKind[],
  ) {
    if (!this.points.has(name) && this.points.size < maxPoints) {
      const targets = Object.entries(ranks).map(([kind, score]) => ({ kind, score }))
      this.points.set(name, { handler, targets, passes: 0, fewest: 0, isHit: false } as Point)
    }
    const point = this.points.get(name)
    if (point === undefined || possible === undefined) return undefined
    // Work that has passed here before has had its effect, which hides most losses.
    if (isRepeat && !(point.isHit && this.#random.chance(0.2))) return undefined
    point.passes += 1
    const target = point.targets.find(({ kind, score, dueAt = Infinity }) => {
      if (this.#left[kind] === 0 || !possible.includes(kind)) return false
      if (point.fewest > 0) return point.passes >= dueAt
      return this.#random.chance(0.3 * Math.max(0, 1 - score) ** 3)
    })
    if (target === undefined) return undefined
    target.score += 0.75
    target.dueAt = undefined
    point.isHit = true
    this.#left[target.kind] -= 1
    return target.kind
  }
}
