// The console on a cluster with users: logins, and what ACLs let each user see and do.

import { TestClock } from '@klamm/base/testing'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { Hono } from 'hono'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createConsole, startConsole } from '../index.ts'
import { idleMs, loginMs, maxLoginsPerUser } from './limits.ts'
import { settingsOf } from './options.ts'
import { type Mount, Sessions } from './sessions.ts'
import { TestBrowser, type TestConsole, testConsole } from './testing/test-console.ts'

let cluster: TestCluster
let root: TestConsole

const config = { 'super.users': 'User:root', 'connection.failed.authentication.delay.ms': 0 }

beforeAll(async () => {
  cluster = await startTestCluster({
    zones: 1,
    logLevel: 'silent',
    users: ['root', 'bob'].map(name => ({ name, password: `secret of ${name}` })),
    config,
    topics: { open: { messages: [{ value: 'a' }] }, hidden: { messages: [{ value: 'b' }] } },
  })
  root = await testConsole({ cluster, faults: true })
  await logIn(root, 'root')
})

afterAll(async () => {
  await root[Symbol.asyncDispose]()
  await cluster.close()
})

function logIn(browser: TestBrowser, username: string, password = `secret of ${username}`) {
  return browser.post('/session', { username, password })
}

async function visitor(): Promise<TestBrowser> {
  const browser = new TestBrowser(root.url)
  await browser.open(root.url)
  return browser
}

const acl = {
  principal: 'User:bob',
  permission: 'allow',
  operation: 'describe',
  resourceType: 'topic',
  resourceName: 'open',
  patternType: 'literal',
  host: '*',
}

test('a visitor needs the token and a password, and logging out ends the session', async () => {
  expect((await logIn(new TestBrowser(root.url), 'bob')).body.error.code).toBe('TOKEN_REQUIRED')
  const bob = await visitor()
  expect(await bob.get('/session')).toMatchObject({ needs: 'login' })
  expect((await bob.request('GET', '/topics')).body.error.code).toBe('LOGIN_REQUIRED')
  expect(await logIn(bob, 'bob', 'wrong')).toMatchObject({
    status: 401,
    body: { error: { code: 'LOGIN_FAILED' } },
  })
  expect((await logIn(bob, 'bob')).body).toMatchObject({ needs: null, user: 'bob' })
  const copied = new Map(bob.cookies)
  expect((await bob.request('DELETE', '/session')).body).toMatchObject({ needs: 'login' })
  for (const [name, value] of copied) bob.cookies.set(name, value)
  expect((await bob.request('GET', '/topics')).status).toBe(401)
})

test("a login's cookies, which other ports of the host receive, do not open it", async () => {
  const other = await visitor()
  for (const [name, value] of root.cookies) other.cookies.set(name, value)
  expect((await other.request('GET', '/topics')).body.error.code).toBe('LOGIN_REQUIRED')
})

test("a user's ACLs apply to lists, records, metrics and faults, and changes are audited", async () => {
  expect((await root.post('/acls', acl)).status).toBe(201)
  expect(await root.get('/acls', { search: 'BOB' })).toMatchObject({
    items: [acl],
  })
  const bob = await visitor()
  expect((await logIn(bob, 'bob')).body.canInjectFaults).toBe(false)
  expect((await root.get('/topics')).total).toBeGreaterThanOrEqual(2)
  expect((await bob.get('/topics')).items).toMatchObject([
    { name: 'open', records: 1, sizeBytes: null },
  ])
  expect(await bob.get('/overview')).toMatchObject({
    topics: 1,
    controllerId: null,
    health: { status: 'limited' },
  })
  expect((await bob.get('/view')).limits).toContain('Describe permission on the cluster')
  expect(await root.get('/view')).toEqual({ limits: null })
  for (const path of ['/topics/hidden', '/topics/open/messages', '/acls', '/users', '/faults']) {
    expect((await bob.request('GET', path)).status, path).toBe(403)
  }
  expect((await bob.request('GET', '/topics/open/tail')).body).toContain(
    'TOPIC_AUTHORIZATION_FAILED',
  )
  expect((await bob.post('/topics/open/messages', { value: null })).status).toBe(403)
  expect((await bob.post('/faults', { action: 'kill', brokerId: 1 })).status).toBe(403)
  expect((await bob.get('/series')).source).toBe('protocol')
  expect((await root.get('/series')).source).toBe('metrics')
  expect((await root.get('/session')).canInjectFaults).toBe(true)

  expect((await bob.post('/topics', { name: 'of-bob' })).status).toBe(403)
  const audited = async () =>
    (await root.get('/topics/__audit_log/messages', { search: 'of-bob' })).items[0]?.value.text
  await expect.poll(audited).toMatch(/"user":"User:bob".*"client":"klamm-console"/)

  for (const pasted of [{ principal: 'User:al ' }, { resourceName: ' open' }]) {
    const { status, body } = await root.post('/acls', { ...acl, ...pasted, permission: 'deny' })
    expect([status, JSON.stringify(body)]).toEqual([400, expect.stringContaining('stray spaces')])
  }
  const { host: _host, ...partial } = acl
  expect((await root.request('DELETE', '/acls', partial)).status).toBe(400)
  expect((await root.request('DELETE', '/acls', acl)).status).toBe(200)
  expect((await root.request('DELETE', '/acls', acl)).status).toBe(404)
})

test("a user's ACLs apply to counting, exporting and changing jobs, and changes are audited", async () => {
  await using queue = await cluster.client().queue('guarded')
  await queue.add('job', 'a secret', { group: 'acme' })
  const allow = (operation: string) =>
    root.post('/acls', { ...acl, operation, resourceName: 'guarded', patternType: 'prefixed' })
  await allow('describe')
  const bob = await visitor()
  await logIn(bob, 'bob')
  for (const route of ['count?states=dead&byError=true', 'export']) {
    expect((await bob.request('GET', `/queues/guarded/${route}`)).status, route).toBe(403)
  }
  await allow('read')
  const { snapshot } = await bob.get('/queues/guarded/count', { states: 'waiting', group: 'acme' })
  const bulk = { action: 'remove', states: ['waiting'], group: 'acme', snapshot }
  expect((await bob.post('/queues/guarded/bulk', bulk)).status).toBe(403)
  await allow('write')
  expect((await bob.post('/queues/guarded/bulk', bulk)).body).toMatchObject({ done: 1 })
  const audited = async () => {
    const { items } = await root.get('/topics/__audit_log/messages', { search: 'AlterJobs' })
    return items.map(({ value }: { value: { text: string } }) => JSON.parse(value.text))
  }
  const what = 'guarded: remove {"group":"acme","states":["waiting"]}'
  const events = [
    { what, error: 'TOPIC_AUTHORIZATION_FAILED' },
    { what: `${what}, jobs: 1`, error: 'NONE' },
  ].map(item => expect.objectContaining({ user: 'User:bob', items: [item] }))
  await expect.poll(audited).toEqual(expect.arrayContaining(events))
})

test('a deleted user is logged out', async () => {
  const name = '../carol <b>'
  expect((await root.request('PUT', '/users', { name, password: 'p', isNew: true })).status).toBe(
    200,
  )
  const mechanisms = ['scram-sha-256', 'scram-sha-512']
  expect((await root.get('/users', { search: 'carol' })).items).toEqual([{ name, mechanisms }])
  await root.post('/acls', { ...acl, principal: `User:${name}`, operation: 'read' })
  const carol = await visitor()
  await logIn(carol, name, 'p')
  await carol.get('/topics/open/messages')
  await root.request('DELETE', `/users?name=${encodeURIComponent(name)}`)
  expect((await carol.request('GET', '/topics/open/messages')).body.error.code).toBe(
    'LOGIN_REQUIRED',
  )
  expect(await carol.get('/session')).toMatchObject({ needs: 'login' })
})

test('a visitor who changes their own password is logged out, also where a cache responds', async () => {
  await root.request('PUT', '/users', { name: 'dan', password: 'old', isNew: true })
  const resource = { resourceType: 'cluster', resourceName: 'kafka-cluster' }
  await root.post('/acls', { ...acl, ...resource, principal: 'User:dan', operation: 'alter' })
  const kafka = { brokers: cluster.bootstrapServers }
  await using dan = await testConsole({ kafka, login: 'scram-sha-256' })
  const other = await visitor()
  await Promise.all([logIn(dan, 'dan', 'old'), logIn(other, 'dan', 'old')])
  await other.get('/series')
  expect(
    (await dan.request('PUT', '/users', { name: 'dan', password: 'new', isNew: false })).status,
  ).toBe(200)
  const code = async () => (await other.request('GET', '/series')).body.error?.code
  await expect.poll(code, { timeout: 20_000 }).toBe('LOGIN_REQUIRED')
  expect((await logIn(other, 'dan', 'old')).status).toBe(401)
})

test('logins beyond loopback need the name of a proxy', async () => {
  await expect(startConsole({ cluster, host: '0.0.0.0', port: 0 })).rejects.toThrow('clear text')
})

test.each([
  ['POST', 'http://box', { origin: 'http://box' }, 403],
  ['POST', 'http://box', {}, 403],
  ['POST', 'http://10.0.0.1', {}, 403],
  ['POST', 'http://localhost', { origin: 'http://box' }, 403],
  ['GET', 'http://box', { referer: 'http://box/topics' }, 403],
  ['GET', 'http://box', {}, 200],
  ['POST', 'http://box', { origin: 'https://box' }, 200],
  ['POST', 'http://box', { 'x-forwarded-proto': 'https' }, 200],
  ['POST', 'https://box', {}, 200],
  ['POST', 'http://[::1]:9480', { origin: 'http://[::1]:9480' }, 200],
])('logins need TLS or loopback: %s %s with %j gets %i', async (method, url, given, status) => {
  await using web = createConsole({ cluster, token: false, allowedHosts: ['box'] })
  const login = JSON.stringify({ username: 'bob', password: 'secret of bob' })
  const headers = { 'content-type': 'application/json', ...(given as Record<string, string>) }
  const init = { method, headers, body: method === 'POST' ? login : null }
  const response = await web.fetch(new Request(`${url}/api/v1/session`, init))
  expect(response.status).toBe(status)
  expect((await response.text()).includes('clear text')).toBe(status === 403)
})

test('the only super user cannot delete herself', async () => {
  const { body } = await root.request('DELETE', '/users?name=root')
  expect(body.error.message).toContain('No super user')
  expect((await root.get('/users', { search: 'root' })).items[0].mechanisms).toHaveLength(2)
})

test('users can log in to a cluster that is specified by client options', async () => {
  const kafka = { brokers: cluster.bootstrapServers }
  await using web = await testConsole({
    kafka,
    login: 'scram-sha-256',
    token: false,
    readOnly: true,
  })
  expect((await logIn(web, 'root')).body).toMatchObject({ user: 'root', isReadOnly: true })
  expect((await web.get('/topics/hidden/messages')).items).toMatchObject([{ value: { text: 'b' } }])
})

test("a cluster with ACLs but no passwords requires login: false to use the owner's access", async () => {
  const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
  await using other = await startTestCluster({
    zones: 1,
    config: { 'authorizer.class.name': authorizer },
  })
  expect(() => createConsole({ cluster: other })).toThrow('login: false')
  await using web = await testConsole({ cluster: other, login: false })
  expect(await web.get('/acls')).toMatchObject({ total: 0 })
  expect(await web.get('/security')).toEqual({ users: true, acls: true })
  await using refusing = await testConsole({ broker: other })
  await expect(refusing.get('/topics')).rejects.toThrow(/403 .*set login: false/)
  await using allowed = await testConsole({ broker: other, login: false })
  expect(await allowed.get('/acls')).toMatchObject({ total: 0 })
  expect(await allowed.get('/security')).toEqual({ users: true, acls: true })
})

test('a console without a login stops serving when ACLs are turned on', async () => {
  await using other = await startTestCluster({ zones: 1, logLevel: 'silent' })
  await using web = await testConsole({ cluster: other })
  await web.get('/topics')
  const configs = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  }
  await using admin = other.client().admin()
  await admin.alterConfigs({ resources: [{ type: 'broker', name: '', configs }] })
  // A POST clears the cache, so that the test need not wait for it to expire.
  await expect.poll(async () => (await web.post('/nothing')).status).toBe(403)
  expect((await web.request('GET', '/topics')).body.error.message).toContain('enforces ACLs')
})

test('sessions are limited per user, close their idle clients, and expire on time', async () => {
  const clock = new TestClock()
  const sessions = new Sessions(settingsOf({ cluster }), clock)
  const users: Awaited<ReturnType<Sessions['logIn']>>['user'][] = []
  const app = new Hono<{ Bindings: Mount }>().get('/', async c => {
    users.push((await sessions.logIn(c, 'bob', 'secret of bob')).user)
    return c.body(null)
  })
  for (let i = 0; i <= maxLoginsPerUser; i++) await app.request('/', {}, { basePath: '' })
  expect(() => users[0]!.open()).toThrow('the session has ended')
  const { signal } = users[1]!.open().context.core.scope
  clock.advance(idleMs)
  await expect.poll(() => signal.aborted).toBe(true)
  expect(await users[1]!.open().context.admin.listTopics()).not.toContain('hidden')
  clock.advance(loginMs - idleMs)
  expect(() => users[1]!.open()).toThrow('the session has ended')
  await sessions.close()
  expect(clock.pendingTimers).toBe(0)
})

test('in-process clients and logins do not depend on the advertised address', async () => {
  await using other = await startTestCluster({
    zones: 1,
    users: [{ name: 'root', password: 'secret of root' }],
    config: { ...config, 'advertised.listeners': 'SASL_PLAINTEXT://kafka.invalid:9092' },
    topics: { seeded: { messages: ['a'] } },
  })
  await using web = await testConsole({ cluster: other })
  await logIn(web, 'root')
  expect(await web.get('/topics/seeded')).toMatchObject({ records: 1 })
})
