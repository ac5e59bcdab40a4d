// The subjects and versions of the schema registry.

import { type SchemaRegistry, SchemaRegistryError } from '@klamm/client/schema-registry'
import { ApiError } from '@klamm/http/errors'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { Hono } from 'hono'
import { z } from 'zod'
import type { Subject, SubjectDetail, SubjectsPage } from '../../api/schemas.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { integerParameter, queryOf } from '../input.ts'
import { callTimeoutMs } from '../limits.ts'
import { pageOf } from '../paging.ts'
import { registryOf } from '../registry.ts'

const parallelSubjects = 8

const number = integerParameter(1, 2 ** 31 - 1).optional()
const subjectQuery = z.object({ subject: z.string().max(4_096), version: number })

/** The registry may be anybody's, so what it sends is checked. */
const names = z.array(z.string())
const uses = z.array(z.object({ subject: z.string(), version: z.int() }))

interface Listed {
  readonly subject: string
  readonly version?: number
}

export const schemaRoutes = new Hono<ConsoleEnv>()
  .get('/schemas', async c => {
    const { context } = c.var
    const { id } = queryOf(c, z.object({ id: number }))
    const client = registryOf(context)?.client
    const all = client === undefined ? [] : await list(context, client, id).catch(asApiError)
    const subject = (each: Listed): string => each.subject
    const page = pageOf(c, all, { search: subject, sort: { subject } })
    const items = client === undefined ? [] : await describe(context, client, page.items)
    return c.json({ ...page, items, hasRegistry: client !== undefined } satisfies SubjectsPage)
  })
  .get('/schema', async c => {
    const { subject, version } = queryOf(c, subjectQuery)
    const client = registryOf(c.var.context)?.client
    if (client === undefined) throw new ApiError('NOT_FOUND', 'the console has no schema registry')
    const isNamed = version !== undefined
    const [shown, versions, compatibility] = await Promise.all([
      client.version(subject, version, { deleted: isNamed }),
      // A deleted subject has no versions to list, but each can still be read.
      client
        .versions(subject)
        .catch(error => (isNamed && error.status === 404 ? [] : asApiError(error))),
      client.compatibility(subject).catch(orRegistryError),
    ]).catch(asApiError)
    return c.json({
      shown,
      versions: versions.filter(Number.isInteger).sort((a, b) => a - b),
      compatibility: typeof compatibility === 'string' ? compatibility : null,
    } satisfies SubjectDetail)
  })

async function list(
  { cached }: RequestContext,
  client: SchemaRegistry,
  id: number | undefined,
): Promise<readonly Listed[]> {
  if (id !== undefined)
    return valid(uses, await client.request('GET', `/schemas/ids/${id}/versions`))
  return await cached('subjects', 1_000, async () =>
    valid(names, await client.subjects()).map(subject => ({ subject })),
  )
}

function valid<T>(schema: z.ZodType<T>, answer: unknown): T {
  const { data, error } = schema.safeParse(answer)
  if (error === undefined) return data
  throw new ApiError('UNAVAILABLE', 'the schema registry sent a list in an unknown form')
}

function describe(
  { clock, call }: RequestContext,
  client: SchemaRegistry,
  listed: readonly Listed[],
): Promise<Subject[]> {
  const endMs = clock.monotonicMs() + callTimeoutMs
  return concurrently(listed, parallelSubjects, async ({ subject, version }): Promise<Subject> => {
    if (call.signal.aborted || clock.monotonicMs() > endMs) {
      return { subject, latest: null, compatibility: null, error: 'not read in time' }
    }
    const [found, level] = await Promise.all([
      client.version(subject, version).catch(orRegistryError),
      client.compatibility(subject).catch(orRegistryError),
    ])
    return {
      subject,
      latest:
        found instanceof Error
          ? null
          : { version: found.version, id: found.id, schemaType: found.schemaType },
      compatibility: typeof level === 'string' ? level : null,
      error: [found, level].find(each => each instanceof Error)?.message ?? null,
    }
  })
}

function orRegistryError(error: unknown): SchemaRegistryError {
  if (error instanceof SchemaRegistryError) return error
  throw error
}

function asApiError(thrown: unknown): never {
  const { status, errorCode, message } = orRegistryError(thrown)
  if (status === 404 && errorCode !== undefined) throw new ApiError('NOT_FOUND', message)
  throw new ApiError(status === 401 || status === 403 ? 'FORBIDDEN' : 'UNAVAILABLE', message)
}
