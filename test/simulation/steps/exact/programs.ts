// Random handlers with slow awaits and changed steps, as data.

import type { Random } from '@klamm/base'

/** The definition lists the first two, and the second extends the first. */
export const errorKinds = ['Declined', 'Expired', 'Unlisted', 'RangeError'] as const
export type ErrorKind = (typeof errorKinds)[number]

/**
 * What a deploy does to a step: it removes the step with or without an entry in `removedSteps`, or
 * adds it. The step's name starts with this.
 */
export const changes = ['listed', 'unlisted', 'added'] as const
export type Change = (typeof changes)[number]

export type Step = {
  readonly name: string
  /**
   * An ordinary await comes first. Its length differs from run to run, is long in all, is below a
   * second, differs only in the `later` attempts, or is long in most of those (`late`).
   */
  readonly awaits?: 'varying' | 'slow' | 'short' | 'later' | 'late' | undefined
  /** The handler writes output right before the step, or right after it. */
  readonly writes?: 'before' | 'after' | undefined
} & (
  | {
      readonly is: 'run'
      readonly ms: number
      /** How many of the first calls throw. */
      readonly fails: number
      readonly error?: ErrorKind | undefined
      readonly attempts?: number | undefined
      readonly undo?: 'undo' | 'undoOnError' | undefined
    }
  | { readonly is: 'sleep'; readonly ms: number }
  /** Without `signalMs` and `timeout`, the signal follows the deploy that changes the steps. */
  | { readonly is: 'event' | 'anyEvent'; readonly timeout?: number; readonly signalMs?: number }
  | { readonly is: 'invoke'; readonly fails: boolean }
)

const joins = ['sequence', 'all', 'race', 'race', 'race', 'any', 'allSettled'] as const
const passingFailures = ['any', 'allSettled', 'catch', 'finally', 'loop', 'limit']

export interface Group {
  /**
   * `branch` runs its second or third part, depending on the value of the first. `loop` tries its
   * step three times. `changed` has a step that not all builds have, and then the part whose value
   * it takes. `keep` catches an error, which the handler throws after that top-level part.
   * `rethrow` runs its second part in a `catch`, and throws again. `forget` lacks the await.
   */
  readonly is:
    | (typeof joins)[number]
    | 'catch'
    | 'finally'
    | 'branch'
    | 'loop'
    | 'limit'
    | 'changed'
    | 'keep'
    | 'rethrow'
    | 'forget'
  readonly name: string
  readonly parts: readonly Part[]
}

export type Part = Step | Group

export interface Program {
  readonly parts: readonly Part[]
  /** An error of a part becomes its value, fails the attempt, or fails the job. */
  readonly onError: 'continue' | 'retry' | 'die'
  /** Whether the job fails after its last part. */
  readonly dies: boolean
  /** The job is cancelled when it has done this many new things. */
  readonly cancelAt: number | undefined
}

export function changeOf(name: string): Change | undefined {
  return changes.find(change => name.startsWith(change))
}

export function partsIn(parts: readonly Part[]): Part[] {
  return parts.flatMap(part => [part, ...('parts' in part ? partsIn(part.parts) : [])])
}

export function programOf(random: Random): Program {
  const onError = random.pick(['continue', 'continue', 'retry', 'die'] as const)
  const change = random.chance(0.6) && random.pick(changes)
  const traits = {
    // Another attempt may take another path, on which no replay finds the undo.
    hasUndos: onError !== 'retry' && random.chance(0.6),
    hasOutput: random.chance(0.5),
    hasAwaits: random.chance(onError === 'retry' ? 0.5 : 0.9),
  }
  // A replay cannot wait for a step that began after a failure which a retry has repeated: it may
  // have been in a `catch`. So such a handler has no limiter, and fails at once if it has awaits.
  const omitted = onError !== 'retry' ? [] : traits.hasAwaits ? passingFailures : ['limit']
  let count = 0
  const partOf = (depth: number, isLimited = false): Part => {
    if (depth === 0 || count > 14 || random.chance(0.15)) return stepOf(random, ++count, traits)
    const others = ['catch', 'finally', 'branch', 'loop', 'limit', 'limit', 'limit'] as const
    const is = change && random.chance(0.25) ? 'changed' : random.pick([...joins, ...others])
    // A limiter inside itself is a deadlock in any program.
    if ((is === 'limit' && isLimited) || omitted.includes(is)) return partOf(depth, isLimited)
    const name = `${is}${++count}`
    const inner = (): Part => partOf(depth - 1, isLimited || is === 'limit')
    if (is === 'loop') return { is, name, parts: [stepOf(random, count, traits, 'run')] }
    if (is === 'changed') {
      const kind = random.pick([{ is: 'sleep' }, { is: 'run', fails: 0 }] as const)
      return { is, name, parts: [{ ...kind, name: `${change}${count}`, ms: 20 }, inner()] }
    }
    const length = is === 'limit' ? 1 : is === 'branch' ? 3 : 2
    return { is, name, parts: Array.from({ length }, inner) }
  }
  const parts: Part[] = [
    { is: 'run', name: 'first', ms: 0, fails: 0, undo: random.chance(0.5) ? 'undo' : undefined },
    partOf(3),
    ...(random.chance(0.5) ? [{ is: 'event', name: 'deployed' } as const] : []),
    partOf(2),
    { is: 'sleep', name: 'last', ms: 500 },
  ]
  const cancelAt = random.chance(0.3) ? 4 + random.below(3 * count + 4) : undefined
  return { parts, onError, dies: random.chance(0.2), cancelAt }
}

/** An unlisted step follows a failure that ends the attempt, in its `finally` or another branch. */
export function programBesideFailure(random: Random): Program {
  let count = 0
  const group = (is: Group['is'], ...parts: Part[]): Group => ({
    is,
    name: `${is}${++count}`,
    parts,
  })
  const run = (name = `s${++count}`, fails = 0): Step => ({
    is: 'run',
    name,
    fails,
    ms: random.pick([0, 5, 30, 120]),
  })
  const rest = (): Step => ({
    is: 'sleep',
    name: `s${++count}`,
    ms: random.pick([5, 2_000, 300_000]),
  })
  const failing = group('finally', run(undefined, 1), { is: 'sleep', name: 'cleanup', ms: 3_000 })
  const before = random.pick([run(), group('all', run(), run()), group('race', run(), rest())])
  const changed = group('changed', run('unlisted'), random.pick([run(), rest()]))
  const beside = group('all', failing, group('sequence', before, changed))
  const cleanup = group('sequence', changed, { is: 'sleep', name: 'cleanup', ms: 3_000 })
  const behind = group('finally', run(undefined, 1), cleanup)
  const parts = [run('first'), random.chance(0.6) ? beside : behind]
  return { parts, onError: 'retry', dies: false, cancelAt: undefined }
}

function stepOf(
  random: Random,
  number: number,
  traits: Record<'hasUndos' | 'hasOutput' | 'hasAwaits', boolean>,
  is = random.pick(['run', 'run', 'run', 'run', 'sleep', 'event', 'anyEvent', 'invoke'] as const),
): Step {
  const ms = (): number => random.pick([0, 5, 30, 120, 2_000])
  const maybe = <const T>(isAllowed: boolean, values: readonly T[]): T | undefined =>
    isAllowed && random.chance(0.5) ? random.pick(values) : undefined
  const step: Pick<Step, 'name' | 'awaits' | 'writes'> = {
    name: `s${number}`,
    awaits: maybe(traits.hasAwaits, [random.chance(0.03) ? 'slow' : 'varying']),
    writes: maybe(traits.hasOutput, ['before', 'after', 'after']),
  }
  if (is === 'sleep') return { is, ...step, ms: ms() }
  if (is === 'invoke') return { is, ...step, fails: random.chance(0.25) }
  if (is !== 'run') {
    const [signalMs, timeout] = [3 * ms(), ms()]
    return { is, ...step, ...random.pick([{ signalMs }, { signalMs, timeout }, { timeout }]) }
  }
  const fails = random.pick([0, 0, 0, 1, 2])
  const error = fails > 0 ? random.pick(errorKinds) : undefined
  const undo = maybe(traits.hasUndos, ['undo', 'undoOnError'])
  return { is, ...step, ms: ms(), fails, error, attempts: maybe(fails > 0, [2]), undo }
}
