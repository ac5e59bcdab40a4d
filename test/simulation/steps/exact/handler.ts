// Runs a random handler once, with any `step` object, and notes what it sees.

import { type Steps, UnrecoverableError } from '@klamm/client'
import type { limiter } from '../limiter.ts'
import { childQueue } from '../programs.ts'
import type { Note } from './history.ts'
import {
  type ErrorKind,
  errorKinds,
  type Group,
  type Part,
  type Program,
  type Step,
} from './programs.ts'

export type ErrorClasses = Record<ErrorKind, new (message: string) => Error>

export interface World {
  readonly step: Steps
  readonly classes: ErrorClasses
  readonly limit: ReturnType<typeof limiter>
  /** Whether this build has a step that a deploy removes or adds. */
  has(name: string): boolean
  /** Whether it has such a step under another name. */
  readonly renames?: boolean
  note(note: Note): void
  /** How often the function of this step has been called, in any run. */
  calls(name: string): number
  pause(how: NonNullable<Step['awaits']>): Promise<void>
  sleep(ms: number): Promise<void>
  write(value: string): unknown
}

interface Scope extends World {
  /** The errors that `keep` has caught. */
  readonly kept: unknown[]
}

/** Those of one process. As after minifying, their names and their source tell nothing. */
export function errorClasses(): ErrorClasses {
  const subclass = (Base: ErrorClasses[ErrorKind]) => class e extends Base {}
  const Declined = subclass(Error)
  return { Declined, Expired: subclass(Declined), Unlisted: subclass(Error), RangeError }
}

export async function interpret(program: Program, given: World): Promise<string[]> {
  const world: Scope = { ...given, kept: [] }
  const results: string[] = []
  for (const part of program.parts) {
    try {
      results.push(await evaluate(part, world))
      if (world.kept.length > 0) throw world.kept[0]
    } catch (error) {
      const text = textOfError(error, world)
      results.push(text)
      if (program.onError === 'continue') continue
      world.note({ is: 'threw', text })
      throw program.onError === 'retry' ? error : new UnrecoverableError(text, { cause: error })
    }
  }
  world.note({ is: program.dies ? 'threw' : 'returned' })
  if (program.dies) throw new UnrecoverableError('the order was refused')
  return results
}

async function evaluate(part: Part, world: Scope): Promise<string> {
  if (!('parts' in part)) return await take(part, world)
  const text = await join(part, world)
  world.note({ is: 'joined', name: part.name, text })
  return text
}

async function join({ is, parts }: Group, world: Scope): Promise<string> {
  const each = (i: number): Promise<string> => evaluate(parts[i] as Part, world)
  const caught = (error: unknown): string => textOfError(error, world)
  switch (is) {
    case 'sequence':
      return `${await each(0)}, ${await each(1)}`
    case 'catch':
      return await each(0).catch(async error => `${caught(error)}, ${await each(1)}`)
    case 'keep':
      await each(0).catch(error => world.kept.push(error))
      return 'tried'
    case 'rethrow':
      return await each(0).catch(error => each(1).then(() => Promise.reject(error)))
    case 'forget':
      void begin(parts[0] as Step, world)
      return 'forgotten'
    case 'finally':
      return await each(0).finally(() => each(1))
    case 'branch':
      return await each(1 + ((await each(0)).length % 2))
    case 'loop':
      return await each(0).catch(() => each(0).catch(() => each(0)))
    case 'limit':
      return await world.step.withLimit(world.limit, () => each(0))
    case 'changed':
      if (world.has(parts[0]?.name ?? '')) await each(0)
      else if (world.renames) await take({ ...(parts[0] as Step), name: 'added' }, world)
      return await each(1)
    case 'allSettled': {
      const ends = await Promise.allSettled([each(0), each(1)])
      return `${ends.map(end => (end.status === 'fulfilled' ? end.value : caught(end.reason)))}`
    }
    case 'all':
      return `${await Promise.all([each(0), each(1)])}`
    case 'any':
      return await Promise.any([each(0), each(1)])
    case 'race':
      return await Promise.race([each(0), each(1)])
  }
}

async function take(part: Step, world: World): Promise<string> {
  const { name } = part
  if (part.awaits !== undefined) await world.pause(part.awaits)
  if (part.writes === 'before') write(name, world)
  world.note({ is: 'begin', name })
  try {
    const value = await begin(part, world)
    const text = textOfValue(value)
    world.note({ is: 'resolved', name, text, value })
    if (part.writes === 'after') write(name, world)
    return `${name} ${text}`
  } catch (error) {
    const text = textOfError(error, world)
    world.note({ is: 'rejected', name, text, value: new Error(text) })
    throw error
  }
}

function write(name: string, world: World): void {
  world.note({ is: 'write', name })
  world.write(name)
}

function begin(part: Step, world: World): Promise<unknown> {
  const { step } = world
  const { name } = part
  if (part.is === 'sleep') return step.sleep(name, part.ms)
  if (part.is === 'invoke') return step.invoke(name, childQueue, part.fails)
  if (part.is !== 'run') {
    const options = { timeout: part.timeout }
    if (part.is === 'event') return step.waitForEvent(name, options)
    return step.waitForAnyEvent(name, ['unsent', name], options)
  }
  // Each call has another outcome, so that a repeated one shows.
  const work = async (): Promise<Date> => {
    world.note({ is: 'call', name })
    const call = world.calls(name)
    if (part.ms > 0) await world.sleep(part.ms)
    world.note({ is: call > part.fails ? 'done' : 'failed', name })
    if (call > part.fails) return new Date(call)
    const error = new world.classes[part.error ?? 'Declined'](`call ${call} of ${name} has failed`)
    throw Object.assign(error, { status: 402 })
  }
  const undo = async (result: unknown): Promise<void> => {
    world.note({ is: 'undo', name, text: textOfValue(result) })
    await world.sleep(part.ms)
  }
  return step.run(name, work, {
    ...(part.attempts && { attempts: part.attempts, backoff: { type: 'fixed', delay: 40 } }),
    ...(part.undo && { undo, undoOnError: part.undo === 'undoOnError' }),
  })
}

function textOfValue(value: unknown): string {
  return value instanceof Date ? `Date ${value.getTime()}` : `${JSON.stringify(value)}`
}

/** All that a handler might branch on. */
function textOfError(error: unknown, world: World): string {
  if (error instanceof AggregateError) return `${error.errors.map(e => textOfError(e, world))}`
  const { message, status, code } = error as Error & Record<string, unknown>
  const kinds = errorKinds.filter(kind => error instanceof world.classes[kind])
  return [message, code, status, ...kinds].filter(each => each !== undefined).join(' ')
}
