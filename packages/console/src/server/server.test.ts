// The console's HTTP API on one cluster: guards, topics, messages, the overview and faults.

import { once } from 'node:events'
import { createServer, request as httpRequest, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { maxBodyBytes } from '@klamm/cluster/http/json-api'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { Message, Messages } from '../api/messages.ts'
import type { Overview, Series } from '../api/overview.ts'
import { createConsole, startConsole } from '../index.ts'
import { maxSearches, maxTails } from './limits.ts'
import { TestBrowser, type TestConsole, testConsole } from './testing/test-console.ts'

let cluster: TestCluster
let web: TestConsole

beforeAll(async () => {
  cluster = await startTestCluster({ logLevel: 'silent', metricsPort: 0 })
  web = await testConsole({ cluster, faults: true })
})

afterAll(async () => {
  await web[Symbol.asyncDispose]()
  await cluster.close()
})

async function newTopic(partitions = 1): Promise<string> {
  const name = cluster.uniqueName('topic')
  expect((await web.post('/topics', { name, partitions })).status).toBe(201)
  return name
}

const text = (value: string) => ({ format: 'text', text: value })
const valuesOf = (items: readonly Message[]) => items.map(({ value }) => value?.text)
const failure = (status: number, code: string, message = '') => ({
  status,
  body: { error: { code, message: expect.stringContaining(message) } },
})

async function serve(listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() }
}

/** Yields the events of a tail, and cancels it when the loop is left. */
async function* tail(path: string, browser: TestBrowser = web) {
  const { body } = await browser.fetch(`api/v1/topics/${path}`)
  let buffered = ''
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    const events = (buffered + chunk).split('\n\n')
    buffered = events.pop()!
    for (const event of events) {
      const [, name, data] = /^event: (\w+)\ndata: ([^\n]*)$/.exec(event)!
      yield { name, ...JSON.parse(data!) }
    }
  }
}

describe('guards', () => {
  test('the token is exchanged for a cookie and a key, and neither opens the API alone', async () => {
    const browser = new TestBrowser(web.url)
    expect(await browser.get('/session')).toMatchObject({ needs: 'token', canInjectFaults: false })
    expect(await browser.post('/session', { token: 'x' })).toMatchObject(
      failure(401, 'TOKEN_REQUIRED'),
    )
    for (const path of ['/topics', '/overview', '/faults', '/topics/a/tail', '/nothing']) {
      expect(await browser.request('GET', path)).toMatchObject(failure(401, 'TOKEN_REQUIRED'))
    }
    const token = new URL(web.url).searchParams.get('token')
    const { headers } = await browser.post('/session', { token })
    expect(headers.get('set-cookie')).toMatch(/; Path=\/; HttpOnly; SameSite=Strict$/)
    expect(headers.get('set-cookie')).not.toContain(token)
    expect(await browser.get('/session')).toMatchObject({ needs: null, canInjectFaults: true })
    const cookie = headers.get('set-cookie')!.split(';')[0]!
    const statusOf = async (consoleKey: string, headers = {}) =>
      (await fetch(`${browser.base}api/v1/topics?consoleKey=${consoleKey}`, { headers })).status
    expect(await statusOf(browser.key, { cookie })).toBe(200)
    expect(await statusOf('', { cookie })).toBe(401)
    expect(await statusOf(cookie.split('=')[1]!, { cookie })).toBe(401)
    expect(await statusOf(browser.key)).toBe(401)
  })

  test('every response forbids foreign scripts, frames and caching', async () => {
    for (const path of ['api/v1/topics', 'api/v1/nothing', 'a/b']) {
      const { headers } = await web.fetch(path)
      expect(headers.get('content-security-policy')).toMatch(
        /^default-src 'none'.*frame-ancestors 'none'/,
      )
      expect(headers.get('x-content-type-options')).toBe('nosniff')
      expect(headers.get('cache-control')).toBe('no-store')
    }
  })

  test('only localhost, IP addresses and allowed names are accepted as Host', async () => {
    await using named = await startConsole({
      cluster,
      port: 0,
      allowedHosts: ['Kafka.example.org'],
    })
    const statusAs = async (host: string) => {
      const sent = httpRequest(new URL('api/v1/session', named.url), {
        headers: { host },
        agent: false,
      })
      const [response] = await once(sent.end(), 'response')
      return response.resume().statusCode
    }
    const hosts = [
      'localhost:1',
      '[::1]:1',
      'kafka.example.org:8',
      'other.example.org',
      'localhost.example.org',
    ]
    expect(await Promise.all(hosts.map(statusAs))).toEqual([200, 200, 200, 403, 403])
  })

  test('requests from other origins and form posts are rejected', async () => {
    const post = async (headers: Record<string, string>) => {
      const init = { method: 'POST', body: '{"name":"forged"}' }
      const all = { 'content-type': 'application/json', ...headers }
      return (await web.fetch('api/v1/topics', { ...init, headers: all })).status
    }
    expect(await post({ origin: 'http://127.0.0.1:1' })).toBe(403)
    expect(await post({ origin: 'null' })).toBe(403)
    expect(await post({ 'sec-fetch-site': 'same-site' })).toBe(403)
    expect(await post({ 'content-type': 'text/plain' })).toBe(400)
    expect((await web.request('GET', '/topics/forged')).status).toBe(404)
    expect(await post({ origin: new URL(web.url).origin, 'sec-fetch-site': 'same-origin' })).toBe(
      201,
    )
  })

  test('read-only mode rejects every method but GET', async () => {
    const topic = await newTopic()
    await using viewer = await testConsole({ cluster, readOnly: true, faults: true })
    expect(await viewer.get('/session')).toMatchObject({ isReadOnly: true, canInjectFaults: false })
    for (const method of ['POST', 'PUT', 'PATCH', 'DELETE']) {
      expect(await viewer.request(method, `/topics/${topic}`, {})).toMatchObject(
        failure(403, 'READ_ONLY'),
      )
    }
    expect(await viewer.get(`/topics/${topic}`)).toMatchObject({ name: topic })
  })

  test('bad input is rejected with its name and value', async () => {
    const topic = await newTopic()
    const messages = `/topics/${topic}/messages`
    const queries = {
      '/topics?pageSize=501': 'pageSize: must be an integer from 1 to 500, got "501"',
      '/topics?sort=constructor': "got 'constructor'",
      '/topics/a%22b': `got 'a"b'`,
      [`${messages}?from=offset`]: 'offset must be set when from=offset',
      [`${messages}?from=offset&offset=-1`]: 'offset: must be an integer',
      [`${messages}?filters=value>1`]: 'filters must be valid JSON',
      [`${messages}?filters=[{"field":"key","op":"regex","value":"(a*)*b"}]`]: 'got "regex"',
      [`${messages}?filters=[{"field":"key","op":"gt","value":"x"}]`]: 'must have a number',
      [`${messages}/0/x`]: 'offset: must be an integer',
    }
    for (const [path, message] of Object.entries(queries)) {
      expect(await web.request('GET', path)).toMatchObject(failure(400, 'INVALID_REQUEST', message))
    }
    const bodies = {
      'value must be pairs of hex digits': { value: { format: 'hex', text: 'abc' } },
      'key must be valid JSON': { key: { format: 'json', text: '{' }, value: null },
      'between 0 and 0 for topic': { partition: 1, value: null },
      'value: ': {},
    }
    for (const [message, body] of Object.entries(bodies)) {
      expect(await web.post(messages, body)).toMatchObject(failure(400, 'INVALID_REQUEST', message))
    }
    const large = await web.post(messages, { value: text('x'.repeat(maxBodyBytes)) })
    expect(large).toMatchObject(failure(413, 'BODY_TOO_LARGE'))
    expect(await web.post('/topics/missing/messages', { value: null })).toMatchObject(
      failure(404, 'NOT_FOUND'),
    )
    expect((await web.get(messages)).items).toEqual([])
  })
})

describe('entry points', () => {
  test('a console creates no client until a request needs one, and none after it is closed', async () => {
    using client = vi.spyOn(cluster, 'client')
    const handler = createConsole({ cluster, token: false })
    const get = (path: string) => handler.fetch(new Request(`http://localhost/api/v1${path}`))
    expect(client).not.toHaveBeenCalled()
    expect([(await get('/topics')).status, (await get('/overview')).status]).toEqual([200, 200])
    await handler.close()
    expect((await get('/topics')).status).toBe(503)
    expect(client).toHaveBeenCalledTimes(1)
  })

  test('a node:http server mounts the handler under a path', async () => {
    await using handler = createConsole({ kafka: cluster.client(), basePath: '/admin/kafka' })
    using server = await serve(handler.handler)
    const browser = new TestBrowser(`${server.url}/admin/kafka/`)
    const { headers } = await browser.post('/session', { token: handler.token })
    expect(headers.get('set-cookie')).toContain('Path=/admin/kafka;')
    expect(await browser.get('/topics')).toHaveProperty('items')
    expect((await browser.fetch('/api/v1/topics')).status).toBe(404)
  })

  test('a framework may strip the mount path and parse the body first, as Express does', async () => {
    await using handler = createConsole({ cluster, token: false })
    using server = await serve(async (request, response) => {
      const body = JSON.parse(Buffer.concat(await request.toArray()).toString())
      const { url = '' } = request
      Object.assign(request, { originalUrl: url, baseUrl: '/k', url: url.slice(2), body })
      await handler.handler(request, response)
    })
    const created = await new TestBrowser(`${server.url}/k/`).post('/topics', { name: 'mounted' })
    expect(created).toMatchObject({ status: 201, body: { name: 'mounted' } })
  })

  test('a console whose default port is in use picks another port', async () => {
    await using first = await startConsole({ cluster })
    await using second = await startConsole({ cluster })
    expect(new URL(second.url).port).not.toBe(new URL(first.url).port)
    expect((await new TestBrowser(second.url).get('/session')).needs).toBe('token')
  })

  test('the page needs no session, and is revalidated by its ETag', async () => {
    const browser = new TestBrowser(web.url)
    const { status, headers } = await browser.fetch('')
    expect([status, headers.get('content-type')]).toEqual([200, 'text/html; charset=utf-8'])
    const again = await browser.fetch('', { headers: { 'if-none-match': headers.get('etag')! } })
    expect(again.status).toBe(304)
  })

  test('rejects invalid options, and an explicit port that is in use', async () => {
    const port = Number(new URL(web.url).port)
    await expect(startConsole({ cluster, port })).rejects.toThrow(`${port}: the port is in use`)
    expect(() => createConsole({})).toThrow('exactly one of')
    expect(() => createConsole({ cluster, broker: cluster })).toThrow('exactly one of')
    expect(() => createConsole({ broker: Promise.resolve() as never })).toThrow('await startBroker')
    expect(() => createConsole({ broker: cluster, login: 'plain' })).toThrow('SASL listener')
    expect(() => createConsole({ cluster, readonly: true } as never)).toThrow('mean readOnly?')
    expect(() => createConsole({ cluster, readOnly: 'true' } as never)).toThrow('true or false')
    expect(() => createConsole({ cluster, token: 'short' })).toThrow('16 to 256')
    expect(() => createConsole({ cluster, login: 'plain' })).toThrow('accepts passwords')
    expect(() => createConsole({ kafka: cluster.client(), faults: true })).toThrow("'cluster'")
  })
})

describe('topics', () => {
  test('the list is searched, sorted and paged, with records and sizes', async () => {
    const messages = [{ value: 'a' }, { value: 'b' }]
    await cluster.seed({
      'paged-a': { numPartitions: 2 },
      'paged-b': { numPartitions: 3, messages },
    })
    await web.post('/topics', { name: 'paged-c', partitions: 1, replicationFactor: 2 })
    const query = { search: 'PAGED', sort: '-partitions', pageSize: 2 }
    const first = await web.get('/topics', query)
    expect(first).toMatchObject({
      total: 3,
      page: 1,
      items: [{ name: 'paged-b', records: 2 }, { records: 0 }],
    })
    expect(first.items[0].sizeBytes).toBeGreaterThan(60)
    const last = await web.get('/topics', { ...query, page: 9 })
    expect(last).toMatchObject({ page: 2, items: [{ name: 'paged-c', replicationFactor: 2 }] })
    // With fewer replicas than the default, it would degrade the health in later tests.
    await using admin = cluster.client().admin()
    await admin.deleteTopics({ topics: ['paged-c'] })
  })

  test('a topic is altered only if every change is valid, and can be deleted', async () => {
    const path = `/topics/${await newTopic(2)}`
    const retention = async () =>
      (await web.get(`${path}/configs`)).configs.find(
        (each: { name: string }) => each.name === 'retention.ms',
      )
    const configs = { 'retention.ms': '60000' }
    expect(await web.request('PATCH', path, { partitions: 1, configs })).toMatchObject(
      failure(400, 'INVALID_PARTITIONS'),
    )
    expect(await retention()).not.toMatchObject({ source: 'topic' })
    expect((await web.request('PATCH', path, { partitions: 3, configs })).status).toBe(200)
    await expect.poll(retention).toMatchObject({ value: '60000', source: 'topic' })
    const last = {
      partition: 2,
      isr: expect.arrayContaining([1, 2, 3]),
      startOffset: '0',
      endOffset: '0',
    }
    await expect
      .poll(() => web.get(`${path}/partitions`, { pageSize: 2, page: 2 }))
      .toMatchObject({ total: 3, items: [last] })
    expect(await web.post('/topics', { name: path.slice(8) })).toMatchObject(
      failure(409, 'TOPIC_ALREADY_EXISTS'),
    )
    await web.request('DELETE', path)
    await expect.poll(() => web.request('GET', path)).toMatchObject(failure(404, 'NOT_FOUND'))
  })
})

describe('messages', () => {
  test('pages run backwards and forwards across partitions, and start at an offset or a time', async () => {
    const topic = await newTopic(3)
    const all = Array.from({ length: 30 }, (_, i) => `${i}`)
    await using producer = cluster.client().producer({ compression: 'gzip' })
    const startMs = 4_000_000_000
    const messages = all.map((value, i) => ({ value, partition: i % 3, timestamp: startMs + i }))
    await producer.send({ topic, messages })
    const pages = async (query: object) => {
      const values = []
      for (let cursor: string | null = ''; cursor !== null;) {
        const page: Messages = await web.get(`/topics/${topic}/messages`, {
          ...query,
          limit: 7,
          cursor,
        })
        values.push(...valuesOf(page.items))
        cursor = page.cursor
      }
      return values
    }
    expect(await pages({})).toEqual(all.toReversed())
    expect(await pages({ from: 'oldest' })).toEqual(all)
    expect(await pages({ from: 'time', time: startMs + 20 })).toEqual(all.slice(20))
    expect(await pages({ from: 'offset', offset: 8, partition: 1 })).toEqual(['25', '28'])
    expect(await pages({ search: '9' })).toEqual(['29', '19', '9'])
    expect(await pages({ filters: [{ field: 'value', op: 'lt', value: '2' }] })).toEqual(['1', '0'])
    expect(await web.request('GET', `/topics/${topic}/messages?cursor=x`)).toMatchObject(
      failure(404, 'NOT_FOUND', 'expired'),
    )
  })

  test('each format, headers and a tombstone are produced and read back', async () => {
    const path = `/topics/${await newTopic()}/messages`
    const values = [
      { format: 'json', text: '{"id": 12345678901234567890}' },
      { format: 'msgpack', text: '{"a":[1,"b"]}' },
      { format: 'hex', text: '00ff' },
      text('<script>alert(1)</script>'),
      null,
    ]
    const headers = [
      { name: '<b>', value: '1' },
      { name: '<b>', value: '\r\n2' },
    ]
    for (const [i, value] of values.entries()) {
      const { body } = await web.post(path, { key: text('k'), value, headers })
      expect(body).toEqual({ partition: 0, offset: `${i}` })
    }
    const shown = headers.map(({ name, value }) => ({ name, value: text(value) }))
    const { items } = await web.get(path, { from: 'oldest' })
    expect(items).toMatchObject(values.map(value => ({ key: text('k'), value, headers: shown })))
    expect(await web.get(`${path}/0/1`, { valueFormat: 'hex' })).toMatchObject({
      value: { text: '81a1619201a162' },
    })
    const download = await web.request('GET', `${path}/0/3/value`)
    expect(download.body).toBe('<script>alert(1)</script>')
    expect(download.headers.get('content-type')).toBe('application/octet-stream')
    expect(download.headers.get('content-disposition')).toMatch(
      /^attachment; filename="topic-\d+-0-3-value.bin"$/,
    )
    for (const missing of ['0/4/value', '0/5', '1/0']) {
      expect(await web.request('GET', `${path}/${missing}`)).toMatchObject(
        failure(404, 'NOT_FOUND'),
      )
    }
  })

  test('records of aborted transactions are shown only on request', async () => {
    const topic = await newTopic()
    await using producer = cluster.client().producer({ transactionalId: topic })
    for (const end of ['abort', 'commit'] as const) {
      const transaction = await producer.beginTransaction()
      await transaction.send({ topic, messages: [{ value: end }] })
      await transaction[end]()
    }
    const values = async (query = {}) =>
      valuesOf((await web.get(`/topics/${topic}/messages`, query)).items)
    await expect.poll(() => values()).toEqual(['commit'])
    expect(await values({ uncommitted: true })).toEqual(['commit', 'abort'])
  })

  test('a tail shows new matches, and skips records that arrive too fast', async () => {
    const topic = await newTopic()
    await using producer = cluster.client().producer()
    const send = (...values: string[]) =>
      producer.send({ topic, messages: values.map(value => ({ value })) })
    await send('hit before')
    await using events = tail(`${topic}/tail?search=hit`)
    const next = async () => {
      for (;;) {
        const { value } = await events.next()
        if (value.items.length > 0) return value
      }
    }
    expect((await events.next()).value).toMatchObject({ name: 'messages', items: [] })
    await send('hit\n\nevent: end', 'miss', 'hit 2')
    expect(valuesOf((await next()).items)).toEqual(['hit\n\nevent: end', 'hit 2'])
    await send(...Array.from({ length: 150 }, (_, i) => `hit ${i}`))
    const flood = await next()
    expect([flood.skipped, flood.items.length, flood.items[0].value.text]).toEqual([
      50,
      100,
      'hit 50',
    ])
  })

  test('concurrent searches are limited, and a finished one frees its slot', async () => {
    const url = `http://localhost/api/v1/topics/${await newTopic()}/messages`
    await using own = createConsole({ cluster, token: false, login: false })
    const status = async () => (await own.fetch(new Request(url))).status
    const statuses = await Promise.all(Array.from({ length: maxSearches + 1 }, status))
    expect([statuses.filter(each => each !== 200), await status()]).toEqual([[429], 200])
  })

  test('tails are limited in number, and a closed one frees its slot', async () => {
    const topic = await newTopic()
    await using own = await testConsole({ cluster })
    const first = async (path: string) => {
      await using events = tail(path, own)
      return (await events.next()).value
    }
    expect(await first('missing/tail')).toMatchObject({
      name: 'failure',
      error: { code: 'NOT_FOUND' },
    })
    const open = Array.from({ length: maxTails }, () => tail(`${topic}/tail`, own))
    for (const events of open) expect((await events.next()).value.name).toBe('messages')
    expect(await first(`${topic}/tail`)).toMatchObject({ error: { code: 'TOO_MANY_REQUESTS' } })
    for (const events of open) await events.return()
    await expect.poll(() => first(`${topic}/tail`)).toMatchObject({ name: 'messages' })
  })
})

describe('the overview', () => {
  test('the charts show produced records, from metrics and from the protocol', async () => {
    const topic = await newTopic()
    const kafka = { brokers: cluster.bootstrapServers }
    await using plain = await testConsole({ kafka })
    await using scraping = await testConsole({ kafka, metricsUrls: [cluster.metricsUrl!] })
    const browsers = [web, scraping, plain]
    const first = await Promise.all(browsers.map(each => each.get<Series>('/series')))
    expect(first.map(({ source }) => source)).toEqual(['metrics', 'metrics', 'protocol'])
    await cluster.seed({ [topic]: { messages: [{ value: 'a' }] } })
    for (const browser of browsers) {
      const measured = async () => {
        const { charts } = await browser.get<Series>('/series')
        return charts.filter(({ lines }) => lines[0]!.values.some(Boolean)).map(({ id }) => id)
      }
      await expect.poll(measured).toEqual(expect.arrayContaining(['records', 'latency', 'disk']))
    }
  })

  test('faults show in the health, the zones and the charts, until they are undone', async () => {
    const inject = (action: string, brokerId: number) => web.post('/faults', { action, brokerId })
    const overview = () => web.get<Overview>('/overview')
    await web.get('/series')
    expect(await overview()).toMatchObject({
      clusterId: cluster.clusterId,
      health: { status: 'healthy', reasons: [] },
      zones: ['a', 'b', 'c'].map(zone => ({ name: `zone-${zone}`, brokers: [{ state: 'up' }] })),
    })
    expect(await inject('pause', 1)).toMatchObject(failure(409, 'CONFLICT', 'kill, isolate'))
    expect(await inject('kill', 4)).toMatchObject(failure(404, 'NOT_FOUND'))
    expect((await inject('isolate', 2)).body.brokers[1]).toMatchObject({ isIsolated: true })
    expect((await inject('heal', 2)).body.brokers[1]).toMatchObject({ isIsolated: false })
    expect((await inject('kill', 3)).body.brokers[2]).toMatchObject({ state: 'down' })
    const reasons = async () =>
      (await overview()).health.reasons.map(({ message }) => message).join()
    await expect.poll(reasons).toMatch(/Broker 3 is fenced.*Replicas not in sync/)
    await inject('restart', 3)
    await expect.poll(reasons).toBe('')
    const labels = ['isolate broker 2', 'heal broker 2', 'kill broker 3', 'restart broker 3']
    expect((await web.get<Series>('/series')).events.map(({ label }) => label)).toEqual(labels)
  })

  test('faults are off unless they are enabled', async () => {
    await using own = await testConsole({ cluster })
    expect(await own.post('/faults', { action: 'kill', brokerId: 1 })).toMatchObject(
      failure(403, 'FORBIDDEN'),
    )
    expect(await own.get('/acls')).toMatchObject({ total: 0 })
    expect(await own.get('/security')).toEqual({ users: false, acls: false })
  })
})
