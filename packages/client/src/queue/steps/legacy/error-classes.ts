// Makes `instanceof` work on the copy of an error, in a process that has never seen its class.
// Only `instanceof` itself reveals the class, so this defines `Error[Symbol.hasInstance]`, which
// subclasses inherit, once a handler gets the first such error from a step. Job threads import this
// file.

import { warnOnce } from '../../../warn-once.ts'
import {
  classesOf,
  classNamesOf,
  type ErrorClass,
  maxDepth,
  nameOf,
  notedClassNames,
} from '../../errors/error-classes.ts'

/** Ends a list of class names if the further classes were not stored. */
export const unknownClasses = '?'
/** Tells whether a class has the code of the original's own class, if that was stored. */
const codeTests = new WeakMap<object, (prototype: object) => boolean>()
/** Answers `instanceof` for a class with the name of the error's class at `depth`. */
type TestWatcher = (tested: object, depth: number, matches: () => boolean) => boolean
const watchers = new WeakMap<object, TestWatcher>()
const isInstance = Function.prototype[Symbol.hasInstance]
/** What `hasInstance` has replaced. */
let before: typeof isInstance | undefined

export function noteClassCode(copy: Error, hasCode: (prototype: object) => boolean): void {
  codeTests.set(copy, hasCode)
}

/** For an original or a copy. */
export function watchTests(error: Error, watcher: TestWatcher): void {
  watchers.set(error, watcher)
  enableInstanceOf(error)
}

/** Call for an error that a handler gets. Only the answers for copies change. */
export function enableInstanceOf(error: Error): void {
  const isBuiltIn = (name: string): boolean =>
    name in globalThis && isInstance.call(Reflect.get(globalThis, name), error)
  if (classNamesOf(error)?.every(isBuiltIn) !== false) return
  if (before !== undefined) return
  // Another copy of this package may have defined it too.
  before = Error[Symbol.hasInstance]
  Reflect.defineProperty(Error, Symbol.hasInstance, { value: hasInstance, configurable: true })
}

function hasInstance(this: ErrorClass, value: object): boolean {
  const watcher = watchers.get(value)
  const depth = (watcher && classNamesOf(value as Error)?.indexOf(nameOf(this))) ?? -1
  if (watcher === undefined || depth < 0) return matches.call(this, value)
  return watcher(this, depth, () => matches.call(this, value))
}

function matches(this: ErrorClass, value: object): boolean {
  if (before?.call(this, value)) return true
  const names = notedClassNames(value)
  if (names === undefined || !names.includes(nameOf(this))) return false
  const namesake = classesOf(value).find(each => nameOf(each) === nameOf(this))
  const hasCode = names[0] === nameOf(this) ? codeTests.get(value)?.(this.prototype) : undefined
  if (!hasSameAncestors(this, names)) {
    if (namesake === undefined) warnOfNamesake(this, 'extends other classes, so it does not match')
    return false
  }
  // A class that is declared inside a handler is a new one in each run, with the same source.
  if (namesake !== undefined && (!hasCode || `${namesake}` === `${this}`))
    return `${namesake}` === `${this}`
  // It is a namesake, or a deploy has changed it. Only the user knows which.
  const isStrict = /^(1|true)$/.test(process.env.KLAMM_STRICT_ERROR_CLASSES ?? '')
  if (hasCode === false && isStrict) return false
  if (hasCode === false)
    warnOfNamesake(this, 'has other code, but matches unless KLAMM_STRICT_ERROR_CLASSES=true')
  // From now on it also has the methods of the class.
  Reflect.setPrototypeOf(value, this.prototype)
  return true
}

function hasSameAncestors(tested: ErrorClass, names: readonly string[]): boolean {
  if (names.at(-1) === unknownClasses || names.length === maxDepth) return true
  const own = classesOf(Object.create(tested.prototype)).map(nameOf)
  return `${names.slice(-own.length)}` === `${own}`
}

function warnOfNamesake(tested: ErrorClass, difference: string): void {
  const name = nameOf(tested)
  warnOnce(
    'KLAMM_ERROR_CLASS',
    `a job handler tests a stored ${name} with instanceof, and the class that it names ` +
      `${difference}; test error.code instead, or catch the error inside its step`,
    name,
  )
}
