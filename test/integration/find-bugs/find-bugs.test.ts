// Two of the benchmark's pairs. They mostly wait, so they run at the same time.

import { BugFoundError, type FindBugsOptions, findBugs } from 'klamm/testing'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { postgresPrograms } from '../outbox/postgres.ts'
import { optionsOf } from './cases.ts'
import { password, type Shop, startShop } from './shop.ts'

let shop: Shop
beforeAll(async () => {
  if (postgresPrograms !== undefined) shop = await startShop(postgresPrograms)
})
beforeEach(({ skip }) => skip(postgresPrograms === undefined, 'install postgresql'))
afterAll(() => shop?.[Symbol.asyncDispose]())

/** Only a failure waits for `timeoutMs`. One broker cannot lose its leaders on a busy machine. */
async function search(file: string, isFixed: boolean, more: Partial<FindBugsOptions>) {
  const limits = { timeoutMs: isFixed ? 120_000 : 25_000, startTimeoutMs: 120_000, pairsForMs: 0 }
  const options = await optionsOf(file, shop, isFixed)
  return await findBugs({ ...options, ...limits, zones: 1, log() {}, ...more })
}

async function failure(file: string, more: Partial<FindBugsOptions>): Promise<BugFoundError> {
  const result = await search(file, false, more).catch(error => error)
  if (result instanceof BugFoundError) return result
  throw new Error('no bug was found', { cause: result })
}

test.concurrent('a consumer that is not idempotent gets a wrong result after a kill', async () => {
  // If the service starts slowly, these come before the kills, and also repeat the record.
  const skip = ['fail:', 'lose:', 'delay:']
  const { bug, message } = await failure('double-charge.ts', { skip })
  const fault = 'kill:Kafka OffsetCommit orders'
  expect(bug).toMatchObject({ fault, outcome: 'wrong', repeats: 2, recurred: 2 })
  expect(message).toMatch(/INSERT INTO charges.*was killed.* again.*2 !== 1.*--only 'kill:/s)
})

test.concurrent('its twin passes, and the report says what was left out', async () => {
  const report = await search('double-charge.ts', true, {
    skip: ['fail:', 'lose:K', 'delay:K', 'term:K'],
  })
  expect(report.covered).toEqual([
    'kill:DATABASE_URL INSERT INTO charges',
    'kill:Kafka OffsetCommit orders',
    'lose:DATABASE_URL INSERT INTO charges',
    'delay:DATABASE_URL INSERT INTO charges',
    'term:DATABASE_URL INSERT INTO charges',
  ])
  expect(report.warnings).toContain('5 single fault(s) were skipped')
  expect(report.pairsLeft).toBeGreaterThan(0)
})

test.concurrent('a worker that swallows an error has a missing result', async () => {
  const { bug, message } = await failure('swallowed-error.ts', { skip: ['kill:'] })
  expect(bug).toMatchObject({ fault: 'fail:DATABASE_URL INSERT INTO charges', outcome: 'missing' })
  expect(message).toContain('cannot write to postgres://test:***@')
  expect(message + JSON.stringify(bug)).not.toContain(password)
})

test.concurrent('its twin passes that fault, also with a kill after it', async () => {
  const only = 'fail:DATABASE_URL INSERT INTO charges + kill:DATABASE_URL INSERT INTO charges'
  expect((await search('swallowed-error.ts', true, { only })).covered).toEqual([only])
})
