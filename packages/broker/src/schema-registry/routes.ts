// Confluent's REST API: the paths, the ACL that each needs, and what it does.

import { releaseVersion } from '@klamm/base/version'
import type { AclOperation } from '../metadata/index.ts'
import { deleteSubject, deleteVersion } from './core/deletions.ts'
import { RegistryError } from './core/errors.ts'
import { configOf, fieldsOf, modeOf, Query, subjectOf, versionOf } from './core/inputs.ts'
import { mayRead, readableSchema } from './core/permissions.ts'
import {
  foundVersion,
  latestWithMetadata,
  listSchemas,
  listSubjects,
  listVersions,
  referrerIds,
  schemaBody,
  usesOf,
} from './core/reads.ts'
import type { Schema, Version } from './core/schema-table.ts'
import {
  deleteConfig,
  deleteMode,
  readConfig,
  readMode,
  setConfig,
  setMode,
} from './core/settings.ts'
import { type Decision, type Scope, schemaTypes } from './core/types.ts'
import {
  type Call,
  formattedText,
  formattedVersion,
  lookUp,
  register,
  testCompatibility,
} from './schema-calls.ts'

/** The variable segments of a path; empty for those that it lacks. */
interface Segments {
  readonly subject: string
  readonly version: string
  readonly id: string
  /** The subject, or null if the path has none. */
  readonly scope: Scope
}

type Run = (call: Call & Segments) => Decision | Promise<Decision>

export interface Route {
  readonly method: string
  readonly pattern: readonly string[]
  /** The operation on the path's scope. Undefined if `run` checks the permissions. */
  readonly needs: AclOperation | undefined
  readonly run: Run
}

function route(line: string, needs: Route['needs'], run: Run): Route {
  const [method = '', path = ''] = line.split(' ')
  return { method, pattern: segmentsOf(path), needs, run }
}

function get(path: string, needs: Route['needs'], read: (call: Call & Segments) => unknown): Route {
  return route(`GET ${path}`, needs, async call => ({ body: await read(call) }))
}

const schemaOf = ({ table, permissions, id }: Call & Segments): Schema =>
  readableSchema(table, permissions, id)

const versionIn = ({ table, subject, version, query }: Call & Segments): Version =>
  foundVersion(table, subject, versionOf(version), query.flag('deleted'))

export const routes: readonly Route[] = [
  get('/', undefined, () => ({})),
  get('/contexts', undefined, () => ['.']),
  get('/v1/metadata/id', undefined, ({ clusterId }) => {
    const clusters = { 'kafka-cluster': clusterId, 'schema-registry-cluster': 'schema-registry' }
    return { scope: { path: [], clusters } }
  }),
  get('/v1/metadata/version', undefined, () => ({
    version: releaseVersion,
    commitId: 'unknown',
  })),
  get('/v1/metadata/deployment', undefined, () => ({ attributes: [] })),
  get('/schemas', undefined, call => listSchemas(call.table, call.permissions, call.query)),
  get('/schemas/types', undefined, () => schemaTypes),
  route('GET /schemas/ids/:id', undefined, async call => {
    const schema = schemaOf(call)
    const subjects = [...new Set([...schema.uses].map(({ subject }) => subject))]
    return { body: { ...schemaBody(schema), schema: await formattedText(call, schema) }, subjects }
  }),
  route('GET /schemas/ids/:id/schema', undefined, async call => {
    return { body: await formattedText(call, schemaOf(call)), isRaw: true }
  }),
  get('/schemas/ids/:id/subjects', undefined, call => {
    const uses = usesOf(schemaOf(call), call.permissions, call.query)
    return call.query.page([...new Set(uses.map(({ subject }) => subject))])
  }),
  get('/schemas/ids/:id/versions', undefined, call => {
    const uses = call.query.page(usesOf(schemaOf(call), call.permissions, call.query))
    return uses.map(({ subject, version }) => ({ subject, version }))
  }),
  get('/subjects', undefined, call => listSubjects(call.table, call.permissions, call.query)),
  route('POST /subjects/:subject', 'describe', call => lookUp(call, call.subject)),
  route('DELETE /subjects/:subject', 'delete', ({ table, subject, query }) =>
    deleteSubject(table, subject, query.flag('permanent')),
  ),
  get('/subjects/:subject/metadata', 'describe', call =>
    formattedVersion(call, latestWithMetadata(call.table, call.subject, call.query)),
  ),
  get('/subjects/:subject/versions', 'describe', ({ table, subject, query }) =>
    listVersions(table, subject, query),
  ),
  route('POST /subjects/:subject/versions', 'write', call => register(call, call.subject)),
  get('/subjects/:subject/versions/:version', 'describe', call =>
    formattedVersion(call, versionIn(call)),
  ),
  route('DELETE /subjects/:subject/versions/:version', 'delete', call =>
    deleteVersion(call.table, call.subject, versionOf(call.version), call.query.flag('permanent')),
  ),
  route('GET /subjects/:subject/versions/:version/schema', 'describe', async call => {
    return { body: await formattedText(call, versionIn(call).schema), isRaw: true }
  }),
  get('/subjects/:subject/versions/:version/referencedby', 'describe', call => {
    const isReadable = ({ subject }: Version) => mayRead(call.permissions, subject)
    return call.query.page(referrerIds(call.table, versionIn(call), isReadable))
  }),
  route('POST /compatibility/subjects/:subject/versions', 'describe', call =>
    testCompatibility(call, call.subject),
  ),
  route('POST /compatibility/subjects/:subject/versions/:version', 'describe', call =>
    testCompatibility(call, call.subject, versionOf(call.version)),
  ),
  ...['', '/:subject'].flatMap(rest => [
    get(`/config${rest}`, 'describe', ({ table, scope, query }) =>
      readConfig(table, scope, query.flag('defaultToGlobal')),
    ),
    route(`PUT /config${rest}`, 'alterConfigs', ({ table, scope, body }) =>
      setConfig(table, scope, configOf(fieldsOf(body))),
    ),
    route(`DELETE /config${rest}`, 'alterConfigs', call => deleteConfig(call.table, call.scope)),
    get(`/mode${rest}`, 'describe', ({ table, scope, query }) =>
      readMode(table, scope, query.flag('defaultToGlobal')),
    ),
    route(`PUT /mode${rest}`, 'alterConfigs', ({ table, scope, body, query }) =>
      setMode(table, scope, modeOf(fieldsOf(body)), query.flag('force')),
    ),
    route(`DELETE /mode${rest}`, 'alterConfigs', call => deleteMode(call.table, call.scope)),
  ]),
]

export interface Routed extends Segments {
  readonly route: Route
  readonly query: Query
  /** Whether the request may append records. */
  readonly isChange: boolean
}

/** `url` is a path with its query. Throws RegistryError. */
export function routeOf(method: string, url: string): Routed {
  const [path = '', ...rest] = url.split('?')
  const segments = segmentsOf(path)
  const matching = routes.filter(
    ({ pattern }) =>
      pattern.length === segments.length &&
      pattern.every((part, i) => part.startsWith(':') || part === segments[i]),
  )
  if (matching.length === 0) throw new RegistryError('unknownPath', 'HTTP 404 Not Found')
  const found = matching.find(each => each.method === method)
  if (found === undefined) throw new RegistryError('wrongMethod', 'HTTP 405 Method Not Allowed')
  const segment = (name: string) => decoded(segments[found.pattern.indexOf(name)] ?? '')
  const scope = found.pattern.includes(':subject') ? subjectOf(segment(':subject')) : null
  return {
    route: found,
    query: new Query(new URLSearchParams(rest.join('?'))),
    isChange: found.needs !== undefined && found.needs !== 'describe',
    scope,
    subject: scope ?? '',
    version: segment(':version'),
    id: segment(':id'),
  }
}

/** Keeps empty inner segments: `/subjects//versions` must not mean a subject `versions`. */
function segmentsOf(path: string): string[] {
  return path.replace(/^\/+/, '').replace(/\/$/, '').split('/')
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    throw new RegistryError('badRequest', 'The path has a malformed percent-encoding')
  }
}
