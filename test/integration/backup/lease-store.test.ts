// A single instance on a store without conditional writes. The store is a mock.

import { temporaryDirectory } from '@klamm/base/fixture'
import { startBroker } from '@klamm/cluster'
import { expect, test, vi } from 'vitest'
import { credentials, guardAws, region } from '../aws/guard.ts'
import { type Mock, mockS3, refusal } from './aws-mocks.ts'

const root = temporaryDirectory()

const newDisk = (): string => temporaryDirectory(root)

/** Runs an instance until it has warned. Resolves with the offset of a record that it appends. */
async function run(s3: Mock, dataDirectory: string): Promise<number> {
  const url = `s3://bucket/orders?endpoint=${s3.url}&region=${region}`
  const backup = { url, restoreIfEmpty: true, credentials: () => credentials }
  const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} }
  await using broker = await startBroker({ mode: 'inline', logger, env: {}, dataDirectory, backup })
  await broker.ready()
  await expect
    .poll(() => JSON.stringify(logger.warn.mock.calls), { timeout: 60_000 })
    .toContain('does not support conditional writes')
  const messages = [{ partition: 0, value: 'a' }]
  const [sent] = await broker.client().producer().send({ topic: 'runs', messages })
  return Number(sent?.offset)
}

test.each([
  ['ignores', undefined],
  ['answers 501 to', refusal(501, 'NotImplemented')],
  ['answers 400 NotImplemented to', refusal(400, 'NotImplemented')],
  ['answers 400 InvalidArgument to', refusal(400, 'InvalidArgument')],
])('on a store that %s the condition, an instance warns and restores', async (_, reply) => {
  await using _guard = await guardAws()
  const s3 = await mockS3(({ headers }) => ('if-none-match' in headers ? reply : undefined))
  expect([await run(s3, newDisk()), await run(s3, newDisk())]).toEqual([0, 1])
})

test('a store that could not be checked at the start is checked later', async () => {
  await using _guard = await guardAws()
  let refusals = 1
  const s3 = await mockS3(({ url }) =>
    url.endsWith('write-check') && refusals-- > 0 ? refusal(403, 'AccessDenied') : undefined,
  )
  expect(await run(s3, newDisk())).toBe(0)
})
