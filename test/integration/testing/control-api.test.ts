// The control API over HTTP. Every successful exchange is checked against the OpenAPI document.

import { once, setMaxListeners } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { startTestCluster, type TestCluster } from 'klamm/testing'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { z } from 'zod'
import { maxBodyBytes } from '../../../packages/cluster/src/http/json-api.ts'
import {
  maxHealedFaults,
  maxSnapshots,
  maxWaits,
} from '../../../packages/testing/src/test-cluster/control/limits.ts'
import { openApiDocument } from '../../../packages/testing/src/test-cluster/control/openapi.ts'
import { operations } from '../../../packages/testing/src/test-cluster/control/operations.ts'
import { readFile } from '../../../scripts/repository.ts'

// biome-ignore lint/suspicious/noExplicitAny: JSON, whose shape the document checks
type Json = any

const document: Json = JSON.parse(JSON.stringify(openApiDocument()))
const patient = { timeoutMs: 60_000 }

let cluster: TestCluster

beforeAll(async () => {
  cluster = await startTestCluster({ control: true, topics: { orders: { numPartitions: 2 } } })
})

afterEach(() => cluster.heal())
afterAll(() => cluster?.close())

interface Sending {
  readonly headers?: Readonly<Record<string, string>>
  readonly signal?: AbortSignal
  readonly to?: TestCluster
}

/** `route` is such as `POST /faults`. A string is sent as it is. */
async function send(route: string, body?: unknown, options: Sending = {}) {
  const [method, path] = route.split(' ')
  const { url, token } = (options.to ?? cluster).control
  const headers = { authorization: `Bearer ${token}`, ...options.headers }
  const { signal } = options
  const sent = request(`${url}/v1${path}`, { method, headers, agent: false, signal })
  const content = typeof body === 'string' ? body : (JSON.stringify(body) ?? '')
  sent.setHeader('content-length', Buffer.byteLength(content)).end(content)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  // The server may close the connection before it has read a body that it refuses.
  sent.on('error', () => {})
  return { status: response.statusCode, body: JSON.parse(await text(response)) as Json }
}

function expectDocumented({ content }: Json, value: unknown): void {
  const schema = { ...content['application/json'].schema, $defs: document.components.schemas }
  const json = JSON.stringify(schema).replaceAll('#/components/schemas/', '#/$defs/')
  expect(z.fromJSONSchema(JSON.parse(json)).safeParse(value).error?.issues).toBeUndefined()
}

async function call(route: string, body?: object, options?: Sending): Promise<Json> {
  const response = await send(route, body, options)
  expect(response.status, JSON.stringify(response.body)).toBe(200)
  const [method = '', path = ''] = route.split(' ')
  const operation = document.paths[`/v1${path.replace(/\d+/, '{id}')}`][method.toLowerCase()]
  if (body !== undefined) expectDocumented(operation.requestBody, body)
  expectDocumented(operation.responses[200], response.body)
  return response.body
}

function failure(status: number, code: string, message: string) {
  return { status, body: { error: { code, message: expect.stringContaining(message) } } }
}

test('the OpenAPI file is up to date, and is the one that is served', async () => {
  const file = `${JSON.stringify((await send('GET /openapi.json')).body, undefined, 2)}\n`
  await expect(file).toMatchFileSnapshot('../../../docs/reference/control-api.json')
})

test('the reference lists every operation with the fields of its body', () => {
  const rows = readFile('docs/reference/control-api.md').matchAll(/^\| `(\w+ \/v1.*?)` \|(.*?)\|/gm)
  const listed = [...rows].map(([, route, fields]) => [
    route,
    fields?.match(/(?<=`)\w+(?=`)/g) ?? [],
  ])
  const described = operations.map(({ method, path, body }) => [
    `${method.toUpperCase()} /v1${path}`,
    body instanceof z.ZodObject ? Object.keys(body.shape) : ['kind'],
  ])
  expect(listed).toEqual(described)
})

describe('faults', () => {
  test('a fault counts its hits and lists its requests, also after it is healed', async () => {
    const rule = { kind: 'answer', api: 'Produce', topic: 'orders', error: 'REQUEST_TIMED_OUT' }
    const { id } = await call('POST /faults', { ...rule, count: 2 })
    const hit = call(`POST /faults/${id}/hit`, { count: 2, ...patient })
    await using producer = cluster.client({ clientId: 'shop' }).producer()
    await producer.send({ topic: 'orders', messages: [{ value: 'secret payload' }] })
    expect(await hit).toEqual({ id, rule: { ...rule, count: 2 }, hits: 2, isHealed: false })
    expect(await call('GET /faults')).toMatchObject({ faults: [{ id, hits: 2 }] })
    await call(`DELETE /faults/${id}`)
    expect(await call('GET /faults')).toEqual({ faults: [] })
    expect(await call(`GET /faults/${id}`)).toMatchObject({ hits: 2, isHealed: true })
    const { requests } = await call(`GET /faults/${id}/requests`)
    expect(requests).toMatchObject([0, 1].map(() => ({ api: 'Produce', clientId: 'shop' })))
    expect(JSON.stringify(requests)).not.toContain('secret')
  })

  test('a held response arrives only after the release', async () => {
    const topic = cluster.uniqueName()
    await cluster.seed({ [topic]: {} })
    const { id } = await call('POST /faults', { kind: 'hold', api: 'Produce', at: 'response' })
    await using producer = cluster.client().producer()
    let isSent = false
    const sending = producer.send({ topic, messages: [{ value: 'a' }] }).then(() => {
      isSent = true
    })
    await call(`POST /faults/${id}/hit`, patient)
    await call('POST /wait/records', { topic, ...patient })
    expect(isSent).toBe(false)
    await call(`POST /faults/${id}/release`)
    await sending
  })

  test('every kind of fault can be added', async () => {
    const rules = [
      { kind: 'answer', api: 'JoinGroup', groupId: 'g', delayMs: 5, skip: 1, forMs: 600_000 },
      { kind: 'hold', api: 'EndTxn', transactionalId: 't' },
      { kind: 'cutClients', clientId: 'shop', how: 'reset' },
      { kind: 'limitVersions', api: 'Fetch', maxVersion: 12 },
      { kind: 'logRequests', limit: 5 },
      { kind: 'isolate', brokerId: 3 },
      { kind: 'slow', delayMs: 1 },
      { kind: 'drop', share: 0.01 },
      { kind: 'fillDisk', brokerId: 3 },
      { kind: 'slowDisk', brokerId: 3, delayMs: 1 },
      { kind: 'hangDisk', brokerId: 3 },
      { kind: 'cutLink', brokerId: 3, peerId: 2 },
    ]
    const needsThread = { kind: 'limitCpu', share: 0.5 }
    expect([...rules, needsThread]).toHaveLength(document.components.schemas.FaultRule.oneOf.length)
    expect(await send('POST /faults', needsThread)).toEqual(
      failure(400, 'INVALID_REQUEST', 'cannot be limited in inline mode'),
    )
    for (const rule of rules) await call('POST /faults', rule)
    expect(cluster.faults.list().map(({ rule }) => rule)).toMatchObject(rules)
    await call('DELETE /faults')
    expect(cluster.faults.list()).toEqual([])
  })

  test('only the latest healed faults are remembered', async () => {
    const active = await call('POST /faults', { kind: 'logRequests' })
    const ids: number[] = []
    for (let i = 0; i < maxHealedFaults + 1; i++) {
      const fault = await cluster.faults.add({ kind: 'logRequests' })
      ids.push((await send(`DELETE /faults/${fault.id}`)).body.id)
    }
    await call(`GET /faults/${active.id}`)
    await call(`GET /faults/${ids[1]}`)
    expect((await send(`GET /faults/${ids[0]}`)).status).toBe(404)
  })

  test('a member is expired', async () => {
    const groupId = cluster.uniqueName()
    const kafka = cluster.client({ clientId: 'billing' })
    await using consumer = kafka.consumer({ groupId, topics: ['orders'] })
    void consumer.run({ eachMessage() {} })
    await consumer.joined()
    const { memberIds } = await call('POST /expire-member', { groupId, clientId: 'billing' })
    expect(memberIds).toHaveLength(1)
  })
})

describe('brokers', () => {
  const running = async (to = cluster): Promise<number[]> => {
    const { brokers } = await call('GET /cluster', undefined, { to })
    return brokers.flatMap((each: Json) => (each.isRunning ? [each.brokerId] : []))
  }

  test('brokers are killed, stopped, restarted and healed', async () => {
    const { bootstrapServers } = await call('GET /cluster')
    expect(bootstrapServers.join(',')).toBe(cluster.control.env.KAFKA_BROKERS)
    await call('POST /brokers/1/stop')
    expect(await running()).toEqual([2, 3])
    await call('POST /brokers/1/restart')
    await call('POST /brokers/2/kill')
    expect(await running()).toEqual([1, 3])
    expect(await send('POST /brokers/2/kill')).toEqual(failure(409, 'CONFLICT', 'not running'))
    await call('POST /heal')
    expect(await call('GET /cluster')).toMatchObject({ bootstrapServers })
  })

  test("a broker's disk is corrupted", async () => {
    expect(await call('POST /brokers/2/corrupt-disk', { target: 'metadata' })).toEqual({
      file: 'raft',
    })
    expect(await running()).toEqual([1, 2, 3])
    await using admin = cluster.client().admin()
    // The following tests need the broker's vote back.
    const caughtUp = async () => {
      const { voters, highWatermark } = await admin.describeQuorum()
      return voters.filter(({ logEndOffset }) => logEndOffset >= highWatermark)
    }
    await expect.poll(caughtUp).toHaveLength(3)
  })

  test('leaders and coordinators move', async () => {
    await using admin = cluster.client().admin()
    for (const to of [1, 2]) {
      await call('POST /move-leader', { topic: 'orders', partition: 1, to })
      await call('POST /move-coordinator', { groupId: 'g', to })
      const leaders = async () => {
        const [orders, offsets] = await admin.describeTopics(['orders', '__consumer_offsets'])
        return [orders?.partitions[1]?.leaderId, offsets?.partitions[0]?.leaderId]
      }
      await expect.poll(leaders).toEqual([to, to])
    }
  })

  test('a broker is added and removed', async () => {
    await using to = await startTestCluster({ zones: 1, control: true })
    expect(await call('POST /brokers', {}, { to })).toEqual({ brokerId: 2 })
    expect(await running(to)).toEqual([1, 2])
    await call('DELETE /brokers/2', undefined, { to })
    expect(to.brokerIds).toEqual([1])
  })

  test('in mode worker, a broker is paused, and what needs mode inline is refused', async () => {
    await using to = await startTestCluster({ zones: 1, mode: 'worker', control: true })
    await to.seed({ orders: { messages: ['a'] } })
    await call('POST /brokers/1/pause', undefined, { to })
    const wait = await send('POST /wait/records', { topic: 'orders', timeoutMs: 300 }, { to })
    expect(wait.status).toBe(504)
    await call('POST /brokers/1/resume', undefined, { to })
    await call('POST /wait/records', { topic: 'orders', ...patient }, { to })
    const refusal = failure(409, 'CONFLICT', 'inline')
    expect(await send('POST /clock/advance', { duration: '1s' }, { to })).toEqual(refusal)
    expect(await send('POST /reset', undefined, { to })).toEqual(refusal)
  })
})

describe('data', () => {
  test('records are seeded and found, as text or as base64', async () => {
    const topic = cluster.uniqueName()
    const keyed = { key: 'k', value: 'grün', headers: { h: 'v' }, timestamp: Date.now() }
    await call('POST /seed', { topics: { [topic]: { messages: ['a', keyed, { value: null }] } } })
    await call('POST /seed', { topics: { [topic]: { messages: ['/wA='] } }, encoding: 'base64' })
    const found = async (query: object) =>
      (await call('POST /wait/records', { topic, ...query, ...patient })).records
    const expected = { ...keyed, partition: 0, offset: 1, headers: [{ name: 'h', value: 'v' }] }
    expect(await found({ key: 'k' })).toEqual([expected])
    expect(await found({ valueContains: 'ü' })).toEqual([expected])
    const values = (await found({ count: 4, encoding: 'base64' })).map(({ value }: Json) => value)
    expect(values).toEqual(['YQ==', 'Z3LDvG4=', null, '/wA='])
  })

  test('a wait for more bytes than a response may have is refused', async () => {
    const topic = cluster.uniqueName()
    const messages = Array.from({ length: 18 }, () => 'x'.repeat(1_000_000))
    await cluster.seed({ [topic]: { replicationFactor: 1, messages } })
    const wait = await send('POST /wait/records', { topic, count: 18, ...patient })
    expect(wait).toEqual(failure(409, 'CONFLICT', 'lower the count'))
  })

  test('a wait for zero lag times out with the lag, and ends once the group has committed', async () => {
    const [topic, groupId] = [cluster.uniqueName(), cluster.uniqueName()]
    await cluster.seed({ [topic]: { messages: ['a'] } })
    const query = { groupId, topics: [topic] }
    const early = await send('POST /wait/zero-lag', { ...query, timeoutMs: 50 })
    expect(early).toEqual(failure(504, 'TIMEOUT', `group '${groupId}' to have no lag`))
    await using consumer = cluster.client().consumer({ ...query, fromBeginning: true })
    void consumer.run({ eachMessage() {} })
    await call('POST /wait/zero-lag', { ...query, ...patient })
  })

  test('a delayed job runs when the clock has advanced', async () => {
    await using queue = await cluster.client().queue('mail')
    await using _worker = queue.worker(async () => 'sent')
    const { id: jobId } = await queue.add('welcome', { to: 'a' }, { delay: 3_600_000 })
    const job = { queue: 'mail', jobId, ...patient }
    await call('POST /wait/job', { ...job, state: 'delayed' })
    const { now } = await call('POST /clock/advance', { duration: '61m', waitMs: 60_000 })
    expect(now - Date.now()).toBeGreaterThan(3_000_000)
    await call('POST /wait/idle', { queue: 'mail', ...patient })
    const done = await call('POST /wait/job', { ...job, state: 'completed' })
    expect(done).toMatchObject({ name: 'welcome', data: { to: 'a' }, result: 'sent' })
  })

  test('a reset goes back to the start or to a snapshot', async () => {
    await using to = await startTestCluster({ zones: 1, control: true, topics: { first: {} } })
    const topics = async (): Promise<string[]> => {
      await using admin = to.client().admin()
      return (await admin.listTopics()).toSorted()
    }
    await to.seed({ second: {} })
    const { id } = await call('POST /snapshots', undefined, { to })
    await call('POST /reset', undefined, { to })
    expect(await topics()).toEqual(['first'])
    await call('POST /reset', { snapshotId: id }, { to })
    expect(await topics()).toEqual(['first', 'second'])
    for (let i = 1; i < maxSnapshots; i++) await send('POST /snapshots', undefined, { to })
    expect(await send('POST /snapshots', {}, { to })).toEqual(failure(409, 'CONFLICT', 'delete'))
    await call(`DELETE /snapshots/${id}`, undefined, { to })
    await call('POST /snapshots', undefined, { to })
    expect((await send('POST /reset', { snapshotId: id }, { to })).status).toBe(404)
  })
})

describe('guards and limits', () => {
  test.each([
    ['POST /faults', { kind: 'hold', api: 'Produce', topik: 'a' }, "did you mean 'topic'"],
    ['POST /faults', { kind: 'hold', api: 'Produce', groupId: 'g' }, 'groupId'],
    ['POST /faults', { kind: 'hold', api: 'Produce', count: '1' }, 'count'],
    ['POST /faults', { kind: 'explode' }, 'explode'],
    ['POST /faults', {}, 'kind'],
    ['POST /faults', '{"kind":', 'must be valid JSON'],
    ['POST /faults', 'null', 'expected a JSON object, got null'],
    ['POST /seed', { topics: { a: { numPartition: 1 } } }, "did you mean 'numPartitions'"],
    ['POST /seed', { topics: { a: { messages: [{ value: {} }] } } }, 'topics.a.messages.0'],
    ['POST /seed', { topics: { a: { messages: ['?'] } }, encoding: 'base64' }, 'is not base64'],
    ['POST /wait/records', {}, 'topic is required'],
    ['POST /wait/records', { topic: 'a', timeoutMs: 1e9 }, 'timeoutMs must be at most 600000'],
    ['POST /clock/advance', { duration: 'soon' }, 'duration must be a number of ms'],
    ['POST /brokers/1/corrupt-disk', { how: 'melt' }, 'how'],
    ['POST /brokers/one/kill', undefined, "must be an integer, got 'one'"],
    ['DELETE /faults?id=1', undefined, "unknown query parameter 'id'"],
    ['DELETE /faults', { id: 1 }, "unknown name 'id'"],
  ])('%s with %j is refused', async (route, body, message) => {
    expect(await send(route, body)).toEqual(failure(400, 'INVALID_REQUEST', message))
  })

  test.each([
    ['GET /reset', 'has no GET /v1/reset'],
    ['POST /brokers/9/kill', 'the broker ids 1, 2, 3'],
    ['POST /faults/9999/hit', 'there is no fault 9999'],
  ])('%s is not found', async (route, message) => {
    expect(await send(route)).toEqual(failure(404, 'NOT_FOUND', message))
  })

  test('no operation runs without the token, or under a foreign host name', async () => {
    for (const [path, methods] of Object.entries<object>(document.paths)) {
      for (const method of Object.keys(methods)) {
        const route = `${method.toUpperCase()} ${path.slice(3).replace('{id}', '1')}`
        for (const authorization of ['', `Bearer ${'x'.repeat(32)}`]) {
          const refused = await send(route, undefined, { headers: { authorization } })
          expect(refused).toEqual(failure(401, 'TOKEN_REQUIRED', 'KLAMM_CONTROL_TOKEN'))
        }
        const foreign = await send(route, undefined, { headers: { host: 'example.org' } })
        expect(foreign).toEqual(failure(403, 'FORBIDDEN', 'example.org'))
      }
    }
  })

  test('a body that is too large is refused', async () => {
    const refused = await send('POST /seed', ' '.repeat(maxBodyBytes + 1))
    expect(refused).toEqual(failure(413, 'BODY_TOO_LARGE', `${maxBodyBytes}`))
  })

  test('waits are limited, and end when their callers go away', async () => {
    const forever = { timeoutMs: 600_000 }
    const hold = async (): Promise<number> =>
      (await call('POST /faults', { kind: 'hold', api: 'EndTxn' })).id
    const topic = cluster.uniqueName()
    await cluster.seed({ [topic]: { messages: ['a'] } })
    const caller = new AbortController()
    const { signal } = caller
    setMaxListeners(0, signal)
    const first = await hold()
    const waits = [
      send('POST /wait/records', { topic, key: 'never', ...forever }, { signal }),
      send('POST /wait/zero-lag', { groupId: 'nobody', topics: [topic], ...forever }, { signal }),
      send('POST /wait/idle', { queue: 'none', ...forever }, { signal }),
      send('POST /wait/job', { queue: 'none', jobId: '1', state: 'dead', ...forever }, { signal }),
    ]
    while (waits.length <= maxWaits)
      waits.push(send(`POST /faults/${first}/hit`, forever, { signal }))
    expect(await Promise.race(waits)).toEqual(failure(429, 'TOO_MANY_REQUESTS', `${maxWaits}`))
    caller.abort()
    await Promise.allSettled(waits)

    // Healing a fault ends the waits for it. Only one is refused if all earlier waits have ended.
    const refusals = async (): Promise<number> => {
      const id = await hold()
      const hit = () => send(`POST /faults/${id}/hit`, forever)
      const hits = Array.from({ length: maxWaits + 1 }, hit)
      await Promise.race(hits)
      await call(`DELETE /faults/${id}`)
      return (await Promise.all(hits)).filter(({ status }) => status === 429).length
    }
    await expect.poll(refusals).toBe(1)
  })
})

describe('the option', () => {
  test('the API is off unless asked for', async () => {
    await using plain = await startTestCluster({ zones: 1 })
    expect(() => plain.control).toThrow('control: true')
  })

  test('it listens on loopback with the given token, and closing the cluster ends its waits', async () => {
    const token = 'a-token-of-the-test'
    await using to = await startTestCluster({ zones: 1, control: { token } })
    expect(to.control).toMatchObject({ token, url: expect.stringMatching(/^http:..127.0.0.1:/) })
    const wait = send('POST /wait/records', { topic: 'none', timeoutMs: 600_000 }, { to })
    const ended = expect(wait).rejects.toThrow()
    await call('GET /cluster', undefined, { to })
    await to.close()
    await ended
    await expect(send('GET /cluster', undefined, { to })).rejects.toThrow('ECONNREFUSED')
  })

  test('invalid options are refused', async () => {
    const start = (control: object) => startTestCluster({ zones: 1, control })
    await expect(start({ host: '0.0.0.0' })).rejects.toThrow("'host'")
    await expect(start({ token: 'short' })).rejects.toThrow('must have 16 to 256')
    const port = Number(new URL(cluster.control.url).port)
    await expect(start({ port })).rejects.toThrow('the port is in use')
  })
})
