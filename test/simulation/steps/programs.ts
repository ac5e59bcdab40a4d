// Random handlers, as data, and the interpreter that runs one with any `step` object. Job threads
// import this file, so it imports only types.

import type { Random } from '@klamm/base'
import type { Steps } from '@klamm/client'

export type Step = { readonly name: string; readonly pauseMs: number } & (
  | {
      readonly is: 'run'
      readonly ms: number
      readonly fails: number
      readonly attempts?: number
      /** A step that its function takes first. */
      readonly inner?: Step
    }
  | { readonly is: 'sleep'; readonly ms: number }
  | { readonly is: 'event'; readonly timeout?: number; readonly signalMs?: number }
  | { readonly is: 'invoke'; readonly fails: boolean }
)

export type Part =
  | Step
  | { readonly is: 'sequence' | 'all' | 'race' | 'any' | 'allSettled'; readonly parts: Part[] }
  /** `branch` runs its second or third part, depending on the value of the first. */
  | { readonly is: 'catch' | 'finally' | 'branch'; readonly parts: Part[] }
  /** Catches a failure, and tries the step again under its name. */
  | { readonly is: 'loop'; readonly parts: [Step] }

export interface Program {
  /** Each is followed by an ordinary await. */
  readonly parts: readonly { readonly part: Part; readonly next: 'log' | 'timer' | 'nothing' }[]
  /** Whether an error fails the attempt, in place of being the result. */
  readonly throws: boolean
}

export type Event =
  /** The handler starts from its top, or throws. */
  | { readonly is: 'start' | 'threw' }
  /** The handler begins a step; its function is called; its function returns. */
  | { readonly is: 'begin' | 'call' | 'done'; readonly name: string }
  /** The function of a step has got the result of this inner one. */
  | { readonly is: 'got'; readonly name: string }
  | { readonly is: 'end'; readonly name: string; readonly value?: unknown; readonly error?: string }

export interface World {
  readonly step: Steps
  note(event: Event): void
  /** How often the function of this step has been called, in any run. */
  calls(name: string): number
  sleep(ms: number): Promise<void>
  log(text: string): Promise<void>
  write(value: string): unknown
}

export const childQueue = 'children'

export function programOf(random: Random): Program {
  let count = 0
  const ms = (): number => random.pick([0, 5, 30, 120])
  const stepOf = (is = random.pick(['run', 'run', 'run', 'sleep', 'event', 'invoke'])): Step => {
    const step = { name: `s${++count}`, pauseMs: random.pick([0, 0, 0, 0, 20, 90]) }
    if (is === 'sleep') return { ...step, is, ms: ms() }
    if (is === 'invoke') return { ...step, is, fails: random.below(4) === 0 }
    if (is === 'event') {
      // A signal after 0 ms comes before the job starts.
      const times = [
        { signalMs: 3 * ms() },
        { signalMs: 3 * ms(), timeout: ms() },
        { timeout: ms() },
      ]
      return { ...step, is, ...random.pick(times) }
    }
    const own = random.below(4) === 0 ? { attempts: 2 } : {}
    const inner = random.below(4) === 0 ? { inner: stepOf() } : {}
    return { ...step, is: 'run', ms: ms(), fails: random.pick([0, 0, 1, 2]), ...own, ...inner }
  }
  const partOf = (depth: number): Part => {
    if (depth === 0 || count > 6 || random.below(5) === 0) return stepOf()
    const joins = ['sequence', 'all', 'race', 'race', 'any', 'allSettled'] as const
    const is = random.pick([...joins, 'catch', 'catch', 'finally', 'branch', 'loop'] as const)
    if (is === 'loop') return { is, parts: [stepOf('run')] }
    return { is, parts: Array.from({ length: is === 'branch' ? 3 : 2 }, () => partOf(depth - 1)) }
  }
  const next = () => random.pick(['log', 'timer', 'nothing'] as const)
  // The last part waits for long enough that the others are replayed.
  const last = { is: 'sleep', name: 'last', ms: 200, pauseMs: 0 } as const
  const parts = [partOf(2), partOf(2), last].map(part => ({ part, next: next() }))
  return { parts, throws: random.below(3) === 0 }
}

export function stepsIn({ parts }: Program): Step[] {
  const flat = (part: Part): Step[] => ('parts' in part ? part.parts.flatMap(flat) : [part])
  return parts.flatMap(({ part }) => flat(part))
}

/** The steps inside this one, at any depth. */
export function innerSteps(step: Step): Step[] {
  return step.is === 'run' && step.inner ? [step.inner, ...innerSteps(step.inner)] : []
}

export function interpret(program: Program, world: World): Promise<unknown> {
  let hasEnded = false
  // The branches that a handler leaves behind get values and errors that are not stored.
  const note = (event: Event): void => {
    if (!hasEnded || event.is === 'call' || event.is === 'done') world.note(event)
  }
  return evaluateAll(program, { ...world, note }).finally(() => {
    hasEnded = true
  })
}

async function evaluateAll(program: Program, world: World): Promise<unknown> {
  const results: unknown[] = []
  world.note({ is: 'start' })
  for (const { part, next } of program.parts) {
    try {
      results.push(await evaluate(part, world))
    } catch (error) {
      if (program.throws) {
        world.note({ is: 'threw' })
        throw error
      }
      results.push(textOf(error))
    }
    if (next === 'log') await world.log('between steps')
    if (next === 'timer') await world.sleep(80)
  }
  return results
}

async function evaluate(part: Part, world: World): Promise<unknown> {
  if (!('parts' in part)) return await take(part, world)
  const each = (i: number): Promise<unknown> => evaluate(part.parts[i] as Part, world)
  switch (part.is) {
    case 'sequence':
      return [await each(0), await each(1)]
    case 'catch':
      return await each(0).catch(async error => [textOf(error), await each(1)])
    case 'finally':
      return await each(0).finally(() => each(1))
    case 'branch':
      return await each(JSON.stringify(await each(0)).length % 2 === 0 ? 1 : 2)
    case 'loop':
      return await each(0).catch(() => each(0).catch(() => each(0)))
    case 'allSettled': {
      const settled = await Promise.allSettled([each(0), each(1)])
      return settled.map(end => (end.status === 'fulfilled' ? end.value : textOf(end.reason)))
    }
    case 'all':
      return await Promise.all([each(0), each(1)])
    case 'any':
      return await Promise.any([each(0), each(1)])
    case 'race':
      return await Promise.race([each(0), each(1)])
  }
}

async function take(part: Step, world: World): Promise<unknown> {
  const { name } = part
  if (part.pauseMs > 0) await world.sleep(part.pauseMs)
  world.note({ is: 'begin', name })
  world.write(`before ${name}`)
  try {
    const value = await begin(part, world)
    world.note({ is: 'end', name, value })
    return value ?? `${name} is over`
  } catch (error) {
    world.note({ is: 'end', name, error: textOf(error) })
    throw error
  }
}

function begin(part: Step, world: World): Promise<unknown> {
  const { step } = world
  const { name } = part
  if (part.is === 'sleep') return step.sleep(name, part.ms)
  if (part.is === 'event') return step.waitForEvent(name, { timeout: part.timeout })
  if (part.is === 'invoke') return step.invoke(name, childQueue, part.fails)
  // Each call has another outcome, so that a repeated one shows.
  const work = async (): Promise<string> => {
    world.note({ is: 'call', name })
    const call = world.calls(name)
    world.write(`call ${call} of ${name} begins`)
    if (part.ms > 0) await world.sleep(part.ms)
    if (part.inner !== undefined) {
      await begin(part.inner, world)
      world.note({ is: 'got', name: part.inner.name })
    }
    if (call <= part.fails) throw new RangeError(`call ${call} of ${name} has failed`)
    world.write(`call ${call} of ${name} ends`)
    world.note({ is: 'done', name })
    return `call ${call} of ${name}`
  }
  if (part.attempts === undefined) return step.run(name, work)
  return step.run(name, work, { attempts: part.attempts, backoff: { type: 'fixed', delay: 40 } })
}

export function textOf(error: unknown): string {
  return error instanceof AggregateError
    ? error.errors.map(textOf).join()
    : (error as Error).message
}
