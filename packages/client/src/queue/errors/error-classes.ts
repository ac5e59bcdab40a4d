// The names of an error's classes, which its copies keep. Job threads import this file.

export const maxDepth = 8
const maxNameLength = 100

/** The names of the original's classes below `Error`, its own first. */
const namesOfCopies = new WeakMap<object, readonly string[]>()

export interface ErrorClass {
  readonly name: string
  readonly prototype: object
}

/** Undefined for a plain `Error`. */
export function classNamesOf(error: Error): readonly string[] | undefined {
  const names = namesOfCopies.get(error) ?? classesOf(error).map(nameOf)
  return names.length === 0 ? undefined : names
}

export function noteClassNames(copy: Error, names: readonly string[]): void {
  namesOfCopies.set(copy, names)
}

/** Undefined unless it is a copy. */
export function notedClassNames(error: object): readonly string[] | undefined {
  return namesOfCopies.get(error)
}

export function classesOf(error: object): ErrorClass[] {
  const classes: ErrorClass[] = []
  let prototype = Object.getPrototypeOf(error) as object | null
  while (prototype?.constructor && classes.length < maxDepth) {
    if (prototype.constructor.name === 'Error') break
    classes.push(prototype.constructor)
    prototype = Object.getPrototypeOf(prototype) as object | null
  }
  return classes
}

export function nameOf({ name }: ErrorClass): string {
  return `${name}`.slice(0, maxNameLength)
}
