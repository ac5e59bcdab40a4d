// The schema registry: look-ups by id against a bare HTTP server, and registrations in a large
// registry against those in a small one.
//
//   npm run bench -- registry [--quick]

import { fork } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { type Cluster, startCluster } from '@klamm/cluster'
import { fingerprintPrefix } from '../../packages/broker/src/schema-registry/schema-codec.ts'
import {
  markdownTable,
  medianOf,
  numberText,
  ratiosOf,
  spreadOf,
  spreadText,
  thisMachine,
} from './report.ts'
import { interleave, type RoundPlan } from './rounds.ts'

const { values } = parseArgs({ options: { quick: { type: 'boolean' }, bare: { type: 'string' } } })
const plan: RoundPlan = { rounds: values.quick ? 3 : 15, warmUpRounds: 2, order: 'reverse' }
const [smallCount, largeCount] = [1_000, values.quick ? 3_000 : 100_000]
const lookUps = { connections: 16, perTurn: 5_000, ids: 100 }
const registrationsPerTurn = 40
const rows: string[][] = []
let schemaCount = 0

/** A new schema of about 500 bytes, as the body of a request. */
function nextSchema(): string {
  schemaCount += 1
  const fields = Array.from({ length: 12 }, (_, i) => ({ name: `field${i}`, type: 'string' }))
  const schema = { type: 'record', name: `R${schemaCount}`, fields }
  return JSON.stringify({ schema: JSON.stringify(schema) })
}

function storedSchema(id: number): { key: string; value: string } {
  const place = { subject: `stored-${id}`, version: 1 }
  const klammFingerprint = fingerprintPrefix + hash('sha256', `${id}`, 'base64url')
  return {
    key: JSON.stringify({ keytype: 'SCHEMA', ...place, magic: 1 }),
    value: JSON.stringify({ ...place, id, ...JSON.parse(nextSchema()), klammFingerprint }),
  }
}

function requestText(line: string, body = ''): string {
  return `${line} HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`
}

const registration = () => requestText(`POST /subjects/s${schemaCount}/versions`, nextSchema())

/**
 * Sends `count` requests, one at a time on each connection, and resolves with the rate per second.
 * It uses plain sockets, because an HTTP client would be slower than either server.
 */
async function rate(url: string, connections: number, count: number, next: () => string) {
  const open = async () => {
    const socket = connect({ host: '127.0.0.1', port: Number(new URL(url).port), noDelay: true })
    await once(socket.setEncoding('latin1'), 'connect')
    return socket
  }
  const sockets = await Promise.all(Array.from({ length: connections }, open))
  const startMs = performance.now()
  let left = count
  const runs = sockets.map(socket => {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const send = () => (left-- > 0 ? socket.write(next()) : socket.end(resolve))
    let received = ''
    socket.on('error', reject).on('data', (text: string) => {
      received += text
      if (!received.endsWith('}')) return
      if (received.startsWith('HTTP/1.1 200')) send()
      else reject(new Error(received))
      received = ''
    })
    send()
    return promise
  })
  await Promise.all(runs)
  return count / ((performance.now() - startMs) / 1_000)
}

/** Writes the topic first and lets the registry take it over, which is faster than registering. */
async function filledRegistry(count: number): Promise<Cluster> {
  const options = { zones: 1, schemaRegistry: true, memory: '4GiB', logLevel: 'error' } as const
  const cluster = await startCluster({ ...options, mode: 'process' })
  await cluster.ready()
  const topic = '_schemas'
  const [admin, producer] = [cluster.client().admin(), cluster.client().producer()]
  const configure = (value: string) => {
    const configs = { 'klamm.schema.registry': value }
    return admin.alterConfigs({ resources: [{ type: 'topic', name: topic, configs }] })
  }
  await fetch(`${cluster.schemaRegistryUrl}/subjects`)
  await configure('false')
  for (let first = 1; first <= count; first += 500) {
    const messages = Array.from({ length: 500 }, (_, i) => storedSchema(first + i))
    await producer.send({ topic, messages })
  }
  await configure('true')
  while (!(await fetch(`${cluster.schemaRegistryUrl}/schemas/ids/${count}`)).ok) await sleep(100)
  return cluster
}

async function compare(name: string, turns: readonly (() => Promise<number>)[]): Promise<void> {
  const [reference = [], subject = []] = await interleave(turns, plan, turn => turn())
  const medians = [reference, subject].map(each => numberText(medianOf(each)))
  rows.push([name, ...medians, spreadText(spreadOf(ratiosOf(subject, reference)))])
  console.error(rows.at(-1)?.join('  '))
}

async function measure(): Promise<void> {
  await using small = await filledRegistry(smallCount)
  await using large = await filledRegistry(largeCount)
  const body = await (await fetch(`${large.schemaRegistryUrl}/schemas/ids/1`)).text()
  using bare = fork(import.meta.filename, ['--bare', body])
  const [bareUrl] = await once(bare, 'message')
  let id = 0
  const lookUp = () => requestText(`GET /schemas/ids/${1 + (id++ % lookUps.ids)}`)
  await compare(
    'look-up by id: bare server, registry',
    [bareUrl, large.schemaRegistryUrl].map(url => {
      return () => rate(url, lookUps.connections, lookUps.perTurn, lookUp)
    }),
  )
  await compare(
    `registration: ${smallCount} schemas, ${largeCount} schemas`,
    [small, large].map(({ schemaRegistryUrl: url }) => {
      return () => rate(url, 1, registrationsPerTurn, registration)
    }),
  )
  console.log(`${thisMachine()}, Node ${process.version}, ${plan.rounds} rounds`)
  console.log(
    markdownTable(['requests a second', 'first', 'second', 'second ÷ first (quartiles)'], rows),
  )
}

function serveBare(text: string): void {
  const body = Buffer.from(text)
  const headers = ['content-type', 'application/json', 'content-length', `${body.length}`]
  const server = createServer((_request, response) => response.writeHead(200, headers).end(body))
  server.listen(0, '127.0.0.1', () => {
    process.send?.(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  })
  process.on('disconnect', () => process.exit())
}

if (values.bare === undefined) await measure()
else serveBare(values.bare)
