// The public surface of a release as a tree of names, and its text form: one name per line,
// indented by its depth. A release stores only its changes from the one before.

import assert from 'node:assert/strict'

export type Surface = Map<string, Surface>

/** No entry point exports their symbols, so no program can reach what they take or return. */
export const privateMethods: readonly string[] = ['[storeFor]', '[selector]', '[moveTo]']

/** Recorded from the source, but marked `@private`, so that no release has declared them. */
const undeclared = ['type ServiceBroker > isWorking', 'type ServiceBroker > stopWorking']

/** The same, for members of a type that many others contain. */
const undeclaredMembers = ['lastResortLog']

export function surfaceText(surface: Surface, indent = ''): string {
  return [...surface.keys()]
    .sort()
    .map(name => `${indent}${name}\n${surfaceText(surface.get(name)!, `${indent} `)}`)
    .join('')
}

export function parseSurface(text: string): Surface {
  const levels: Surface[] = [new Map()]
  for (const line of text.split('\n').filter(line => line !== '')) {
    const name = line.trimStart()
    const depth = line.length - name.length
    levels[depth + 1] = new Map()
    levels[depth]!.set(name, levels[depth + 1]!)
  }
  return levels[0]!
}

/** Marks a name that is no longer listed. The releases that list it still check it. */
const dropped = '- '

/** The added and dropped names, each below the names that lead to it. */
export function changesBetween(earlier: Surface, later: Surface): Surface {
  const gone = [...earlier.keys()].filter(name => !later.has(name))
  const changes = leaves(gone.map(name => dropped + name))
  for (const [name, inside] of later) {
    assert.ok(!name.startsWith(dropped), `the name '${name}' would be read as dropped`)
    const below = changesBetween(earlier.get(name) ?? new Map(), inside)
    if (below.size > 0 || !earlier.has(name)) changes.set(name, below)
  }
  return changes
}

export function withChanges(earlier: Surface, changes: Surface): Surface {
  const later = new Map(earlier)
  for (const [name, below] of changes) {
    if (name.startsWith(dropped)) later.delete(name.slice(dropped.length))
    else later.set(name, withChanges(earlier.get(name) ?? new Map(), below))
  }
  return later
}

/** The paths of `released` that `current` lacks. */
export function missingFrom(current: Surface, released: Surface): string[] {
  return [...released].flatMap(([name, inside]) => {
    const found = current.get(name)
    if (found === undefined) return undeclaredMembers.includes(name) ? [] : [name]
    if (privateMethods.includes(name)) return []
    return missingFrom(found, inside)
      .map(path => `${name} > ${path}`)
      .filter(path => !undeclared.includes(path))
  })
}

export function leaves(names: Iterable<string>): Surface {
  return new Map([...names].map(name => [name, new Map()]))
}
