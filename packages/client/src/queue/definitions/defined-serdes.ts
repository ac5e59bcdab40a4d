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
  readonly byName: Map<string, Latest>
  /** By the options of a client, then by queue. Null for a definition without a serializer. */
  readonly byClient: WeakMap<object, Map<string, DefinedSerde | null>>
}

/** The serializer of the latest definition of a queue. */
interface Latest {
  readonly entry: DefinedSerde
  readonly hasOwnClient: boolean
  /** Whether an earlier definition has another serializer, and may be for another cluster. */
  readonly isAmbiguous: boolean
}

const key: unique symbol = Symbol.for('klamm.definedSerdes')
const global = globalThis as { [key]?: Registry }

function registry(): Registry {
  global[key] ??= { lastId: 0, byOwner: new WeakMap(), byName: new Map(), byClient: new WeakMap() }
  return global[key]
}

/** Sets `serializerId`. `serde` wraps the user's `serializer`. */
export function registerSerde(
  { name, defined }: DefinedTarget,
  serializer: object,
  serde: Serde<unknown>,
  hasOwnClient: boolean,
): void {
  const { byOwner, byName } = registry()
  const entry = byOwner.get(serializer) ?? { id: ++registry().lastId, serde }
  byOwner.set(serializer, entry).set(defined, entry)
  const last = byName.get(name) ?? { entry, hasOwnClient, isAmbiguous: false }
  const isRival = last.entry !== entry && (hasOwnClient || last.hasOwnClient)
  byName.set(name, { entry, hasOwnClient, isAmbiguous: last.isAmbiguous || isRival })
  Object.assign(defined, { serializerId: entry.id })
}

/** Makes this the definition that its name stands for on the client with these options. */
export function bindSerde({ name, defined }: DefinedTarget, client: object): void {
  const { byClient, byOwner } = registry()
  byClient.set(client, (byClient.get(client) ?? new Map()).set(name, byOwner.get(defined) ?? null))
}

/** For a definition that a flow or a job uses: binds it, unless the client has one of that name. */
export function bindSerdeIfFirst(target: DefinedTarget, client: object): void {
  if (!global[key]?.byOwner.has(target.defined)) return
  if (!registry().byClient.get(client)?.has(target.name)) bindSerde(target, client)
}

/** Throws rather than let a value be stored without the serializer of its definition. */
export function definedSerde(
  name: string,
  defined?: Defined,
  client?: object,
): DefinedSerde | undefined {
  if (defined === undefined) return serdeByName(name, client)
  if (defined.serializerId === undefined) return undefined
  const found = global[key]?.byOwner.get(defined) ?? serdeByName(name, client)
  if (found !== undefined) return found
  const advice = 'import its definition also in the thread that starts the worker'
  throw invalid(`queue ${name} has a serializer, which cannot leave a job thread; ${advice}`)
}

function serdeByName(name: string, client: object | undefined): DefinedSerde | undefined {
  const bound = client && global[key]?.byClient.get(client)?.get(name)
  if (bound !== undefined) return bound ?? undefined
  const latest = global[key]?.byName.get(name)
  if (!latest?.isAmbiguous) return latest?.entry
  const advice = 'choose one for this client with definition.using(client)'
  throw invalid(`queue ${name} has definitions with different serializers; ${advice}`)
}
