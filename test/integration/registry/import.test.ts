// `klamm schema import` from mocks of other registries.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { codeOf, type Rest, record, restAt } from './rest.ts'

interface Stored {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly deleted?: boolean
  readonly [field: string]: unknown
}

/** A string is sent as it is. */
type Reply = readonly [status: number, body: unknown]

const refusal = (code: number): Reply => [
  Number(`${code}`.slice(0, 3)),
  { error_code: code, message: 'No' },
]

/** Answers like Confluent's registry, with a page size of three subjects. */
function confluent(stored: readonly Stored[], { pathname, searchParams }: URL): Reply {
  const visible = stored.filter(each => !each.deleted || searchParams.get('deleted') === 'true')
  const [kind, subject, , version] = pathname.split('/').slice(2).map(decodeURIComponent)
  if (kind === 'config') {
    return subject === undefined ? [200, { compatibilityLevel: 'BACKWARD' }] : refusal(40408)
  }
  if (subject === undefined) {
    const offset = Number(searchParams.get('offset'))
    return [200, [...new Set(visible.map(each => each.subject))].sort().slice(offset, offset + 3)]
  }
  const own = visible.filter(each => each.subject === subject)
  if (own.length === 0) return refusal(40401)
  if (version === undefined) return [200, own.map(each => each.version)]
  const found = own.find(each => each.version === Number(version))
  return found === undefined ? refusal(40402) : [200, found]
}

let cluster: Cluster
let rest: Rest

beforeAll(async () => {
  cluster = await testCluster({ zones: 1, schemaRegistry: true })
  rest = restAt(cluster.schemaRegistryUrl)
})

afterAll(() => cluster.close())

/** `special` may answer for a path, or change the URL. */
async function importFrom(stored: readonly Stored[], special: (url: URL) => Reply | undefined) {
  await using server = createServer((request, response) => {
    const url = new URL(request.url ?? '', 'http://localhost')
    const mayRead = request.method === 'GET' && request.headers.authorization === 'Basic azpz'
    const [status, body] = mayRead ? (special(url) ?? confluent(stored, url)) : refusal(401)
    response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const from = `http://k:s@127.0.0.1:${(server.address() as AddressInfo).port}/base`
  const urls = ['--from', from, '--schema-registry', cluster.schemaRegistryUrl]
  const { code, out, err } = await klamm('schema', 'import', ...urls)
  return { code, err, ...JSON.parse(out || '{}') }
}

test("Confluent's versions keep their ids, with gaps, deletions and references", async () => {
  const proto = (body: string) => ({ schemaType: 'PROTOBUF', schema: `syntax = "proto3";${body}` })
  const references = [{ name: 'lib/id.proto', subject: 'lib/id.proto', version: 4 }]
  const stored: Stored[] = [
    { subject: 'a', version: 1, id: 100_001, ...record('A'), deleted: true },
    { subject: 'a', version: 3, id: 100_007, ...record('B'), guid: 'g', ts: 1 },
    { subject: 'a', version: 4, id: 100_001, ...record('A') },
    { subject: 'b', version: 1, id: 100_007, ...record('B') },
    { subject: 'c', version: 1, id: 7, ...proto('import "lib/id.proto";'), references },
    { subject: 'gone', version: 1, id: 100_900, ...record('B'), deleted: true },
    { subject: 'lib/id.proto', version: 4, id: 9, ...proto('message Id {}') },
    { subject: 'z', version: 1, id: 3, schemaType: 'JSON', schema: '{}', references: null },
  ]
  const config = { compatibilityLevel: 'NONE', validateFields: false, defaultRuleSet: null }
  const special = (url: URL): Reply | undefined =>
    url.pathname === '/base/config/a' ? [200, config] : undefined
  expect(await importFrom(stored, special)).toMatchObject({ code: 0, err: '', copiedVersions: 8 })
  for (const { subject, version, id, schema, deleted } of stored) {
    const path = `GET /subjects/${encodeURIComponent(subject)}/versions/${version}`
    expect((await rest(`${path}?deleted=true`)).body).toMatchObject({ id, schema })
    expect((await rest(path)).status).toBe(deleted ? 404 : 200)
  }
  const unchanged = { code: 0, copiedVersions: 0, changedConfigs: 0 }
  expect(await importFrom(stored, special)).toMatchObject(unchanged)
  expect((await rest('POST /subjects/a/versions', record('C'))).body).toEqual({
    id: 100_901,
    version: 5,
  })
})

test('what the source refuses or Klamm lacks is listed, and the rest is copied', async () => {
  const references = [{ name: 'Lost', subject: 'e', version: 1 }]
  const stored: Stored[] = [
    { subject: ':.staging:d', version: 1, id: 1, ...record('D') },
    { subject: 'd', version: 1, id: 20, ...record('D'), references, deleted: true },
    { subject: 'e', version: 2, id: 21, ...record('E') },
    { subject: 'f', version: 1, id: 22, ...record('F') },
    { subject: 'g', version: 1, id: 23, schema: '{"type":"unknown"}' },
    { subject: 'h', version: 1, id: 24, ...record('H') },
  ]
  const replies: Record<string, Reply> = {
    '/base/subjects/f/versions': refusal(40301),
    '/base/config': refusal(40301),
    '/base/config/h': [200, { compatibilityLevel: 'FULL', compatibilityGroup: 'major' }],
  }
  const { code, err } = await importFrom(stored, url => replies[url.pathname])
  expect(code).toBe(1)
  for (const problem of [
    /:.staging:d: it is in a context/,
    /version 1 of d: it refers to version 1 of e, which was not copied/,
    /klamm: f: .*40301/,
    /version 1 of g: .*42201/,
    /the global config: .*40301/,
    /the config of h: .*compatibilityGroup/,
  ]) {
    expect(err).toMatch(problem)
  }
  expect(codeOf(await rest('GET /schemas/ids/24'))).toBe(200)
  expect((await rest('GET /config/h')).body).toMatchObject({ compatibilityLevel: 'FULL' })
  expect(codeOf(await rest('GET /mode/g'))).toBe(40409)
})

test('a registry that ignores parameters and has no configs is copied', async () => {
  const stored = [{ subject: 'old', version: 2, id: 41, ...record('Old') }]
  const result = await importFrom(stored, url => {
    url.search = ''
    if (url.pathname === '/base/config') return [404, '<html>Not Found</html>']
    return url.pathname.startsWith('/base/config') ? refusal(501) : undefined
  })
  expect(result).toMatchObject({ code: 1, copiedVersions: 1, problems: 1 })
  expect(result.err).toMatch(/the configs: .*status 404/)
})
