// The subjects and versions of the schema registry.

import type { SchemaRegistry } from '@klamm/client/schema-registry'
import { ApiError } from '@klamm/cluster/http/json-api'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { Hono } from 'hono'
import { z } from 'zod'
import type {
  SchemaExample,
  Subject,
  SubjectDetail,
  SubjectNames,
  SubjectsPage,
} from '../../api/schemas.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { integerParameter, queryOf } from '../input.ts'
import { callTimeoutMs } from '../limits.ts'
import { exampleOf, openEncoder } from '../messages/schema-input.ts'
import { pageOf } from '../paging.ts'
import { asApiError, orRegistryError, registryOf, requiredRegistry } from '../registry.ts'

const parallelSubjects = 8

/** The most subjects to choose from. */
const maxNames = 5_000

const number = integerParameter(1, 2 ** 31 - 1).optional()
const subjectQuery = z.object({ subject: z.string().min(1).max(4_096), version: number })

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
    const client = requiredRegistry(c.var.context)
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
  .get('/schema/subjects', async c => {
    const { context } = c.var
    const { topic } = queryOf(c, z.object({ topic: z.string() }))
    const client = registryOf(context)?.client
    const all =
      client === undefined ? [] : await list(context, client, undefined).catch(orRegistryError)
    if (all instanceof Error)
      return c.json({ names: [], error: all.message } satisfies SubjectNames)
    const rank = (name: string): number =>
      name === `${topic}-value` || name === `${topic}-key`
        ? 0
        : name.startsWith(`${topic}-`)
          ? 1
          : 2
    const sorted = all.map(({ subject }) => subject).sort((a, b) => rank(a) - rank(b))
    return c.json({ names: sorted.slice(0, maxNames), error: null } satisfies SubjectNames)
  })
  .get('/schema/example', async c => {
    const { context } = c.var
    const choice = queryOf(c, subjectQuery.extend({ messageName: z.string().optional() }))
    const [encoder, versions] = await Promise.all([
      openEncoder(context, choice),
      requiredRegistry(context).versions(choice.subject).catch(asApiError),
    ])
    const { version, id, schemaType } = encoder.schema
    return c.json({
      subject: choice.subject,
      version,
      id,
      schemaType,
      versions: versions.filter(Number.isInteger).sort((a, b) => a - b),
      messageNames: encoder.messageNames,
      example: exampleOf(encoder),
      warnings: encoder.warnings(),
    } satisfies SchemaExample)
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
