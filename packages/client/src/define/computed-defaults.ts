// Finds the defaults of a schema that can be stored with its input. Otherwise each run of a job
// would get another value for one such as a random id. A schema does not say which members of its
// output are defaults, so each is tried as input.

import { isDeepStrictEqual as isEqual } from 'node:util'
import type { Validation } from '../serde/validation.ts'
import { fromText, isPlain, memberOf, setMember, toStored } from './stored-values.ts'

export type Path = readonly (string | number)[]

/** Yields stored texts to validate. */
export type Trials<T> = Generator<string, T, Validation | undefined>

/** Each trial validates the whole value. */
const maxTrials = 100

/** The places that only `output` has a value at. */
export function addedPaths(input: unknown, output: unknown): Path[] {
  return pathsWhere(input, output, (given, made) => given === undefined && made !== undefined)
}

export function changedPaths(a: unknown, b: unknown): Path[] {
  return pathsWhere(a, b, (left, right) => !isEqual(left, right))
}

/** Returns `text` with as many of the values at `paths` as leave the schema's output the same. */
export function* withDefaults(
  text: string,
  output: unknown,
  paths: readonly Path[],
): Trials<string> {
  const all = yield* trial(text, output, paths)
  if (all !== undefined && isEqual(all.output, output)) return all.text
  let best = { text, output }
  const groups = grouped(paths)
  for (const [i, group] of groups.entries()) {
    if (i === maxTrials) break
    const next = yield* trial(best.text, output, group)
    if (next !== undefined) best = next
    else groups.push(...grouped(group.flatMap(path => membersAt(output, path))))
  }
  const changed = changedPaths(output, best.output)
  if (changed.length === 0) return best.text
  // The added members are not to blame for what differs in each validation.
  const again = yield text
  if (again === undefined || again.issues !== undefined) return text
  return changed.some(path => isEqual(at(again.value, path), at(output, path))) ? text : best.text
}

/** Undefined unless the schema takes these parts of its output as input, and keeps them. */
function* trial(
  before: string,
  output: unknown,
  paths: readonly Path[],
): Trials<{ text: string; output: unknown } | undefined> {
  let text: string
  try {
    text = JSON.stringify(toStored(withParts(fromText(before), output, paths), true))
  } catch {
    // A transform has made something that cannot be stored.
    return undefined
  }
  const result = yield text
  if (result === undefined || result.issues !== undefined) return undefined
  const isKept = paths.every(path => isEqual(at(result.value, path), at(output, path)))
  return isKept ? { text, output: result.value } : undefined
}

/** The same member of all items of an array is tried at once. */
function grouped(paths: readonly Path[]): Path[][] {
  const groups = new Map<string, Path[]>()
  for (const path of paths) {
    const key = JSON.stringify(
      path.map((part, i) => (typeof part === 'number' && i < path.length - 1 ? 0 : part)),
    )
    const group = groups.get(key)
    if (group !== undefined) group.push(path)
    else if (groups.size < maxTrials) groups.set(key, [path])
  }
  return [...groups.values()]
}

function membersAt(value: unknown, path: Path): Path[] {
  const part = at(value, path)
  return isPlain(part) ? Object.keys(part).map(key => [...path, key]) : []
}

export function at(value: unknown, path: Path): unknown {
  return path.reduce(memberOf, value)
}

/** Returns `target` with the parts of `source` at `paths`. It changes neither. */
export function withParts(target: unknown, source: unknown, paths: readonly Path[]): unknown {
  const copies = new Set<unknown>()
  const set = (part: unknown, path: Path, depth: number): unknown => {
    const key = path[depth]
    if (key === undefined) return at(source, path)
    const own: object = copies.has(part)
      ? part
      : Array.isArray(part)
        ? [...part]
        : { ...Object(part) }
    copies.add(own)
    setMember(own, key, set(memberOf(own, key), path, depth + 1))
    return own
  }
  return paths.reduce((value, path) => set(value, path, 0), target)
}

/** Bounds the memory of the paths. */
const maxDepth = 64

/** Descends where both values are objects or both are arrays, and tests the other pairs. */
function pathsWhere(a: unknown, b: unknown, test: (a: unknown, b: unknown) => boolean): Path[] {
  const paths: Path[] = []
  const path: (string | number)[] = []
  const parents: unknown[] = []
  const visit = (left: unknown, right: unknown): void => {
    if (left === right || parents.includes(left)) return
    const keys = path.length < maxDepth ? keysOf(left, right) : undefined
    if (keys === undefined && test(left, right)) paths.push([...path])
    parents.push(left)
    for (const key of keys ?? []) {
      path.push(key)
      visit(memberOf(left, key), memberOf(right, key))
      path.pop()
    }
    parents.pop()
  }
  visit(a, b)
  return paths
}

function keysOf(a: unknown, b: unknown): Iterable<string | number> | undefined {
  if (Array.isArray(a) && Array.isArray(b)) return (a.length > b.length ? a : b).keys()
  if (!isPlain(a) || !isPlain(b)) return undefined
  return [...Object.keys(b), ...Object.keys(a).filter(key => !Object.hasOwn(b, key))]
}
