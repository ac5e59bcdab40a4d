// The limits of the schema registry's client.

/** Holds the largest schemas, and the names of several hundred thousand subjects. */
export const maxResponseBytes = 64 * 1024 * 1024

/** The part of a registry's error message that is kept, in characters. */
export const maxMessageLength = 4_000

/** The most schemas that are kept by id. A Confluent client keeps as many. */
export const maxCachedSchemas = 1_000

/** The total length of their texts, in characters. A parsed schema takes several times as much. */
export const maxCachedLength = 16 * 1024 * 1024

/** The most subjects for which one serde remembers its id. */
export const maxCachedSubjects = 10_000

/** The most schemas that one schema may refer to, directly or not. Each costs a request. */
export const maxReferences = 500

/** How long tools remember that an id could not be loaded, in ms, to spare a request per record. */
export const failureMemoryMs = 5_000

/** The longest JSON text of a key or value, in which a few bytes can repeat a long name often. */
export function maxJsonLength(bytes: number): number {
  return Math.min(1024 * 1024 + 64 * bytes, 64 * 1024 * 1024)
}
