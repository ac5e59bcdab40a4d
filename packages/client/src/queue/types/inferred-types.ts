// How the compiler derives the types of flows and steps from their arguments. A type that it cannot
// know, such as that of a queue's name or of a type parameter, is accepted as it is.

import type { WithDurations } from './duration-types.ts'
import type { FlowJob, QueueReference } from './flow-types.ts'
import type { AddedJob } from './types.ts'

/**
 * The data that a `Queue` accepts; unknown for a queue's name. It ends in an index because a
 * conditional type would accept no value if `Q` is a type parameter.
 */
export type DataOf<Q> = (Q extends Typed ? Q : Typed)['~data']

type Typed = { readonly '~data'?: unknown }

/** The result of a `Queue`'s jobs; unknown for a queue's name. */
export type ResultOf<Q> = Q extends { add(...args: never[]): Promise<AddedJob<infer Result>> }
  ? Result
  : unknown

type Primitive = string | number | boolean | null | undefined
type Json = Primitive | readonly Json[] | { readonly [key: string]: Json }
type Omitted = symbol | ((...args: never[]) => unknown)

/** What a value is after it was stored as JSON: a `Date` is a string, and methods are gone. */
export type AsJson<T> = T extends Json
  ? T
  : T extends { toJSON(): infer Form }
    ? AsJson<Form>
    : T extends Omitted
      ? undefined
      : T extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | RegExp
        ? Record<never, never>
        : T extends readonly (infer Item)[]
          ? Item[] extends T
            ? AsJson<Item>[]
            : { [I in keyof T]: AsJson<T[I]> }
          : T extends object
            ? { [K in keyof T as KeptKey<K, T[K]>]: AsJson<T[K]> }
            : T

/** What a step's value is in a definition: an instance becomes plain data. */
export type AsStored<T> = T extends Json | bigint | Date | URL | Uint8Array
  ? T
  : T extends ReadonlyMap<infer Key, infer Item>
    ? Map<AsStored<Key>, AsStored<Item>>
    : T extends ReadonlySet<infer Item>
      ? Set<AsStored<Item>>
      : T extends readonly (infer Item)[]
        ? Item[] extends T
          ? AsStored<Item>[]
          : { [I in keyof T]: I extends number | `${number}` ? AsStored<T[I]> : T[I] }
        : T extends { toJSON(): infer Form }
          ? AsStored<Form>
          : T extends object
            ? { [K in keyof T as K extends symbol ? K : KeptKey<K, T[K]>]: AsStored<T[K]> }
            : T

type KeptKey<K, Value> = K extends symbol
  ? never
  : unknown extends Value
    ? K
    : [Value] extends [Omitted]
      ? never
      : K

/** A step's name, if the compiler knows that the stored form of `T` is not a `T`. */
export type NameIfChanged<T> = unknown extends T ? string : [AsJson<T>] extends [T] ? never : string

/** Outside a list of fixed length, the compiler has forgotten which literal a value was. */
type Widened<T> = T extends string
  ? string
  : T extends number
    ? number
    : T extends boolean
      ? boolean
      : T extends readonly (infer Item)[]
        ? readonly Widened<Item>[]
        : { [K in keyof T]: Widened<T[K]> }

/** The refs in `dependsOn` that are computed, and so cannot be checked. */
type Computed<Job> = Job extends { readonly dependsOn?: readonly (infer Ref)[] | undefined }
  ? Ref extends string
    ? Record<never, never> extends Record<Ref, true>
      ? Ref
      : never
    : never
  : never

interface Node {
  readonly ref: string
  readonly queue: unknown
}

type Checked<Job, Ref, Length> = Job extends { ref: infer Own; queue: infer Q }
  ? {
      readonly ref: Own
      readonly queue: Q
      readonly data?:
        | DataOf<Q>
        | (number extends Length ? Widened<DataOf<Q>> : never)
        | (Job extends { data: infer Given } ? (unknown extends Given ? unknown : never) : never)
        | undefined
      readonly dependsOn?: readonly (Ref | Computed<Job>)[] | undefined
    } & (Job extends { data: unknown } ? unknown : WithoutData<Q>)
  : never

/** The job of a definition may omit its data only if its schema allows that. */
type WithoutData<Q> = Pick<
  { readonly data: unknown },
  Q extends { readonly queueName: string } ? (undefined extends DataOf<Q> ? never : 'data') : never
>

/** Accepts no argument, but lets the compiler infer `T` as if it accepted `From`. */
type Infer<T, From = T> = [T] extends [never] ? From : never

/**
 * The jobs of a flow: the data of each fits its queue, and it depends on jobs of the flow. Jobs
 * that may have any queue, such as a type parameter that extends `FlowJob`, are not checked.
 */
export type CheckedFlow<Ref extends string, Jobs extends readonly Node[], Q> =
  | Infer<Jobs>
  | Infer<Q, readonly { readonly queue: Q }[]>
  | readonly (WithDurations<FlowJob<Ref>> &
      NoInfer<
        QueueReference extends Q
          ? unknown
          : Checked<Jobs[number], Jobs[number]['ref'], Jobs['length']>
      >)[]

/**
 * The added jobs of a flow by their refs, each with the result of its queue. A user's declaration
 * file could not name an interface that the package does not export, but it can expand an alias.
 */
export type FlowResults<Job extends Node> = {
  readonly jobs: { readonly [Each in Job as Each['ref']]: AddedJob<ResultOf<Each['queue']>> }
}

/**
 * Members that Klamm's own objects always have, but that a hand-written test double may lack, such
 * as one from before they existed. They are optional, yet need no check before they are used: the
 * compiler adds no `undefined` to a mapped member whose type mentions `void`.
 */
// biome-ignore lint/suspicious/noConfusingVoidType: see above
export type Provided<Members> = { [K in keyof Partial<Members>]: Members[K] | (Members[K] & void) }
