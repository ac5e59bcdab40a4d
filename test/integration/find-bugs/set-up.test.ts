// How a search fits a service's configuration, and when it has no conclusion.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type FindBugsOptions, findBugs, InconclusiveError } from 'klamm/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { commandOf } from './launch.ts'

const stored = new Set<string | undefined>()
const store = createServer((request, response) => {
  stored.add(request.url?.split('/').at(-1))
  response.end()
})
let variables: { STORE_HOST: string; STORE_PORT: string }
beforeAll(async () => {
  await once(store.listen(0, '127.0.0.1'), 'listening')
  variables = { STORE_HOST: '127.0.0.1', STORE_PORT: `${(store.address() as AddressInfo).port}` }
})
afterAll(() => void store.close())

const failedPut = 'fail:STORE_HOST PUT /orders/*'

/** Resolves with the report or the error. */
async function search(more: Partial<FindBugsOptions>) {
  return await findBugs({
    command: await commandOf('configured.ts'),
    topics: { orders: {} },
    dependencies: variables,
    act: (id, cluster) => cluster.seed({ orders: { messages: [id] } }),
    check: id => stored.has(id),
    ...{ zones: 1, timeoutMs: 120_000, startTimeoutMs: 120_000, log() {} },
    ...more,
  }).catch(error => error)
}

test.concurrent('a server without a relay is a gap, which does not pass', async () => {
  const only = 'delay:Kafka OffsetCommit orders'
  const error = await search({ dependencies: {}, env: variables, only })
  expect(error).toBeInstanceOf(InconclusiveError)
  const gap = new RegExp(`:${variables.STORE_PORT} has no relay.*--dependency STORE_PORT`)
  expect(error.report).toMatchObject({ covered: [only], gaps: [expect.stringMatching(gap)] })
})

test.concurrent('a start at the end and a check that cannot fail pass only if accepted', async () => {
  const options = { env: { FROM_END: '1' }, check: () => true, only: failedPut }
  const error = await search({ ...options, skip: ['check-without-act'] })
  expect(error).toBeInstanceOf(InconclusiveError)
  expect(error.report).toMatchObject({
    gaps: [expect.stringMatching(/start at the end of "orders".*--skip 'starts-at-end'/)],
    warnings: expect.arrayContaining([expect.stringContaining('check passes without act')]),
  })
  const skip = ['check-without-act', 'starts-at-end']
  expect(await search({ ...options, skip })).toMatchObject({ covered: [failedPut], gaps: [] })
})

test.concurrent('a consumer that commits its start at the end has no gap', async () => {
  const command = await commandOf('commits-start.ts')
  expect(await search({ command, only: failedPut })).toMatchObject({
    covered: [failedPut],
    gaps: [],
  })
})

test.concurrent('a service with fixed addresses gets its faults', async () => {
  const [Kafka, STORE_PORT] = [await freePorts(1), await freePorts(1)]
  const fixed = [`BROKER=localhost:${Kafka}`, `STORE_PORT=${STORE_PORT}`]
  const command = ['env', ...fixed, ...(await commandOf('configured.ts'))]
  const relayPorts = { Kafka, STORE_PORT }
  const error = await search({ command, relayPorts, only: failedPut, lateResultMs: 0 })
  expect(error.bug).toMatchObject({ fault: failedPut, outcome: 'missing' })
})

test.concurrent('a report says if the service commits nothing even without faults', async () => {
  const env = { NO_COMMITS: '1' }
  const { message } = await search({ env, only: failedPut, timeoutMs: 5_000, lateResultMs: 0 })
  expect(message).toMatch(/^found a bug.*has not committed all its records, even while idle$/s)
})

test.concurrent('lateResultMs does not shorten the wait for work before its fault', async () => {
  let isSlow = false
  const { bug } = await search({
    ...{ only: failedPut, lateResultMs: 0 },
    log(line) {
      isSlow = line.endsWith(failedPut)
    },
    act(id, cluster) {
      const seed = () => cluster.seed({ orders: { messages: [id] } })
      return isSlow ? void setTimeout(seed, 8_000) : seed()
    },
  })
  expect(bug).toMatchObject({ fault: failedPut, outcome: 'missing' })
})

test.concurrent('a request that the brokers refuse allows no verdict, unless accepted', async () => {
  const options = { env: { OLD_REQUEST: '1' }, only: failedPut, lateResultMs: 0 }
  const refusal = 'the service sent OffsetFetch v0, but the brokers need v1 to'
  const error = await search(options)
  expect(error).toBeInstanceOf(InconclusiveError)
  expect(error.message).toMatch(new RegExp(`^inconclusive: ${refusal}.*'refused-requests'$`))
  const { message } = await search({ ...options, skip: ['refused-requests'] })
  expect(message).toMatch(new RegExp(`^found a bug.*\nwarning: ${refusal}`, 's'))
})

test.concurrent('a fixed port that is in use is refused', async () => {
  const error = await search({ relayPorts: { Kafka: Number(variables.STORE_PORT) } })
  expect(error.message).toMatch(/relay for Kafka cannot listen on port \d+: EADDRINUSE/)
})

test.concurrent('a slow poll is learned, and a result that comes late is no bug', async () => {
  const env = { POLL_MS: '1000', LATE_MS: '12000' }
  const { message } = await search({ env, only: failedPut, lateResultMs: 0 })
  expect(message).toMatch(/^inconclusive: .*came late. Raise lateResultMs/)
  expect(message).not.toContain('/outbox')
})

test.concurrent('only may name a slow poll', async () => {
  const only = 'fail:STORE_HOST GET /outbox'
  const env = { POLL_MS: '1600' }
  expect(await search({ env, only })).toMatchObject({ covered: [only] })
})

const killedPut = 'kill:STORE_HOST PUT /orders/*'

test.concurrent('a restart that takes too long is no bug', async () => {
  const env = { STARTED_FILE: join(temporaryDirectory(), 'started'), RESTART_MS: '16000' }
  const { message, fault } = await search({ env, only: killedPut, startTimeoutMs: 15_000 })
  expect(message).toMatch(/^inconclusive: .*the service did not .*raise startTimeoutMs/)
  expect(fault).toBe(killedPut)
})

test.concurrent('a restart that never ends is a bug', async () => {
  const env = { STARTED_FILE: join(temporaryDirectory(), 'started') }
  const { bug } = await search({ env, only: killedPut, startTimeoutMs: 15_000 })
  expect(bug).toMatchObject({ fault: killedPut, outcome: 'unfinished' })
}, 240_000)

test.concurrent('a check that hangs after a fault is a bug', async () => {
  let calls = 0
  const check = (id: string): unknown => calls++ > 0 && (stored.has(id) || new Promise(() => {}))
  const { bug } = await search({ check, only: failedPut, startTimeoutMs: 15_000, lateResultMs: 0 })
  expect(bug).toMatchObject({ fault: failedPut, recurred: 2 })
}, 240_000)
