// The serializers of definitions, for the flows, steps and `enqueue` that reach their queues. A
// reference that comes from a thread has no functions, so its serializer is found by name.

import { invalid } from '../../errors.ts'
import type { Serde } from '../../serde/serde.ts'
import type { DefinedTarget } from './definitions.ts'

type Defined = DefinedTarget['defined']

/** Reads and writes the stored form of values. */
export interface DefinedSerde {
  readonly id: number
  readonly serde: Serde<unknown>
}

interface Registry {
  lastId: number
  /** By the user's serializer, and by the `defined` of each definition that has it. */
  readonly byOwner: WeakMap<object, DefinedSerde>
  /** That of the latest definition of each queue. */
  readonly byName: Map<string, DefinedSerde>
}

const key: unique symbol = Symbol.for('klamm.definedSerdes')
const global = globalThis as { [key]?: Registry }

/** Sets `serializerId`. `serde` wraps the user's `serializer`. */
export function registerSerde(
  { name, defined }: DefinedTarget,
  serializer: object,
  serde: Serde<unknown>,
): void {
  global[key] ??= { lastId: 0, byOwner: new WeakMap(), byName: new Map() }
  const registry = global[key]
  const entry = registry.byOwner.get(serializer) ?? { id: ++registry.lastId, serde }
  registry.byOwner.set(serializer, entry).set(defined, entry)
  registry.byName.set(name, entry)
  Object.assign(defined, { serializerId: entry.id })
}

/** Throws rather than let a value be stored without the serializer of its definition. */
export function definedSerde(name: string, defined?: Defined): DefinedSerde | undefined {
  if (defined === undefined) return global[key]?.byName.get(name)
  if (defined.serializerId === undefined) return undefined
  const found = global[key]?.byOwner.get(defined) ?? definedSerde(name)
  if (found !== undefined) return found
  const advice = 'import its definition also in the thread that starts the worker'
  throw invalid(`queue ${name} has a serializer, which cannot leave a job thread; ${advice}`)
}
