// The console of the installed package, with an embedded broker, in Express and Fastify.

import type { ChildProcessByStdio } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { get } from 'node:http'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { visitConsole } from './console-visit.ts'
import { buildTimeoutMs, installedApplication, tool } from './installed.ts'
import { programs } from './workplace.ts'

let directory: string
let service: ChildProcessByStdio<Writable, Readable, null>
let exited: Promise<unknown[]>
let token: string
let urls: Record<'express' | 'raw' | 'fastify' | 'proxy', string>

beforeAll(async () => {
  directory = temporaryDirectory(await installedApplication())
  cpSync(programs, directory, { recursive: true })
  const libraries = [
    await tool('express', '5.3.0'),
    await tool('compression', '1.8.2'),
    await tool('fastify', '5.12.10'),
  ]
  const args = ['frameworks.mjs', `${await freePorts(1)}`, ...libraries]
  service = spawn(process.execPath, args, { cwd: directory, stdio: ['pipe', 'pipe', 'inherit'] })
  exited = once(service, 'exit')
  const { value = 'the service has exited' } = await createInterface(service.stdout)
    [Symbol.asyncIterator]()
    .next()
  ;({ token, urls } = JSON.parse(value))
}, buildTimeoutMs)

afterAll(async () => {
  service.kill('SIGKILL')
  await exited
})

const post = (url: string, body: object) => {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  return fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
}

test.each([
  ['Express with compression and body parsers', 'express', '/admin/kafka'],
  ['a router of Express with a raw body parser', 'raw', '/admin/kafka'],
  ['Fastify', 'fastify', '/acme/kafka'],
  ['a proxy that removes a prefix and trailing slashes', 'proxy', '/orders/admin/kafka'],
] as const)('the console works in %s', async (_, server, path) => {
  await expect(visitConsole(urls[server] + path, token)).resolves.toBeUndefined()
})

test("a visitor's text in the mount path stays text in the page", async () => {
  const [response] = await once(get(urls.express, { path: '/tenants/"><b>&' }), 'response')
  expect(await text(response)).toContain('src="./%22%3e%3cb%3e%26/app.js"')
})

test("Fastify's hooks run before the console, and its other routes still parse JSON", async () => {
  const banned = await fetch(`${urls.fastify}/acme/kafka/`, { headers: { 'x-banned': 'yes' } })
  expect(banned.status).toBe(418)
  expect(await (await post(`${urls.fastify}/orders`, { id: 1 })).json()).toEqual({ id: 1 })
})

test('a body that the framework has dropped gets an error that names the remedy', async () => {
  const response = await post(`${urls.fastify}/by-hand/api/v1/topics`, { name: 'dropped' })
  expect(response.status).toBe(500)
  expect(await response.text()).toContain('app.register(web.fastify')
})

test('the service stops by itself although a tail is open', async () => {
  const topics = `${urls.fastify}/acme/kafka/api/v1/topics`
  expect((await post(topics, { name: 'last' })).status).toBe(201)
  const tail = await fetch(`${topics}/last/tail`, { headers: { authorization: `Bearer ${token}` } })
  service.stdin.end()
  expect(await tail.text()).toContain('the session has ended')
  expect(await exited).toEqual([0, null])
})
