// The schema registry as one user reaches it. Each user has a client and a cache of their own, so
// nobody sees a schema that only another user may read.

import { RecordDecoder } from '@klamm/client/internal/schema-registry'
import { SchemaRegistry, SchemaRegistryError } from '@klamm/client/schema-registry'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { UserContext } from './context.ts'
import { callTimeoutMs } from './limits.ts'

export interface Registry {
  readonly client: SchemaRegistry
  readonly decoder: RecordDecoder
}

const lastOpened = (): { urls?: string; registry?: Registry } => ({})

/** Undefined if the console has no registry. */
export function registryOf(user: UserContext): Registry | undefined {
  const options = user.registryOptions()
  if (options === undefined) return undefined
  const last = user.state(lastOpened)
  // The URLs of a cluster's own registry change as brokers are added and removed.
  if (last.urls !== `${options.url}`) {
    const { signal } = user.core.scope
    const client = new SchemaRegistry({
      timeoutMs: callTimeoutMs / 2,
      ...options,
      retries: 0,
      signal,
    })
    last.urls = `${options.url}`
    last.registry = { client, decoder: new RecordDecoder(client) }
  }
  return last.registry
}

export function requiredRegistry(user: UserContext): SchemaRegistry {
  const client = registryOf(user)?.client
  if (client === undefined) throw new ApiError('NOT_FOUND', 'the console has no schema registry')
  return client
}

export function orRegistryError(error: unknown): SchemaRegistryError {
  if (error instanceof SchemaRegistryError) return error
  throw error
}

export function asApiError(thrown: unknown): never {
  const { status, errorCode, message } = orRegistryError(thrown)
  if (status === 404 && errorCode !== undefined) throw new ApiError('NOT_FOUND', message)
  throw new ApiError(status === 401 || status === 403 ? 'FORBIDDEN' : 'UNAVAILABLE', message)
}
