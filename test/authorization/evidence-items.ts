// Turns the error code of one response item into evidence of what the client was allowed.

import type { ApiSchema, RequestOf, ResponseOf } from '@klamm/protocol'
import type { Operation, ResourceType } from './reference-authorizer.ts'

/** Whether the client may perform the operation, according to the ACLs at one point in time. */
export type May = (operation: Operation, type: ResourceType, name: string) => boolean

/** A condition on the client's permissions, and whether a response shows it to be true or false. */
export interface Evidence {
  readonly what: string
  readonly condition: (may: May) => boolean
  readonly wasTrue: boolean
}

export interface Answered<S extends ApiSchema> {
  readonly request: RequestOf<S>
  readonly response: ResponseOf<S>
  readonly version: number
  /** The name of the topic with this id; undefined if the id is unknown. */
  readonly topicName: (topicId: string) => string | undefined
}

export type Reading = (answered: Answered<ApiSchema>) => readonly Evidence[]

const readings = new Map<string, Reading>()

/** Undefined if no rule describes what the responses of this API reveal. */
export function readingOf({ name }: ApiSchema): Reading | undefined {
  return readings.get(name)
}

export function reads<S extends ApiSchema>(
  { name }: S,
  reading: (answered: Answered<S>) => readonly (Evidence | undefined)[],
): void {
  readings.set(name, answered => {
    return reading(answered as Answered<S>).filter(each => each !== undefined)
  })
}

export const topicRefused = 29
export const groupRefused = 30
export const clusterRefused = 31
export const transactionalIdRefused = 53
export const refusedCodes = [topicRefused, groupRefused, clusterRefused, transactionalIdRefused]

export const onTopic = (operation: Operation, name: string) => (may: May) =>
  may(operation, 'topic', name)
export const onGroup = (operation: Operation, name: string) => (may: May) =>
  may(operation, 'group', name)
export const onId = (operation: Operation, id: string) => (may: May) =>
  may(operation, 'transactionalId', id)
export const onCluster = (operation: Operation) => (may: May) =>
  may(operation, 'cluster', 'kafka-cluster')

/**
 * Errors that do not depend on the sender's permissions: an unknown topic id, an invalid
 * request, an unsupported version, invalid acks, and a coordinator that has moved or is not
 * available yet.
 */
export const tellNothing = [100, 42, 35, 21, 14, 15, 16]

/** The evidence from the error code of one response item. Undefined if the code reveals nothing. */
export function item(
  what: string,
  condition: Evidence['condition'],
  errorCode: number,
): Evidence | undefined {
  if (tellNothing.includes(errorCode)) return undefined
  return { what, condition, wasTrue: !refusedCodes.includes(errorCode) }
}

export function ofCluster(
  operation: Operation,
): (errorCode: number) => readonly (Evidence | undefined)[] {
  return errorCode => [item(`cluster: ${errorCode}`, onCluster(operation), errorCode)]
}

/** The name of the topic. If both an ID and a name are given, the ID takes precedence. */
export function named(
  { topicName }: Pick<Answered<ApiSchema>, 'topicName'>,
  { name, topicId }: { readonly name?: string | null; readonly topicId?: string },
): string | undefined {
  return topicName(topicId ?? '') ?? (name ? name : undefined)
}

/** A topic with an unknown id has nothing to disclose. */
export function ofTopic(
  operation: Operation,
  name: string | undefined,
  errorCode: number,
): Evidence | undefined {
  if (name === undefined) return undefined
  return item(`topic ${name}: ${errorCode}`, onTopic(operation, name), errorCode)
}
