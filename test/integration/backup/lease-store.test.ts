// A single instance on a store without conditional writes. The store is a mock.

import { temporaryDirectory } from '@klamm/base/fixture'
import { startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { credentials, guardAws, region } from '../aws/guard.ts'
import { type Mock, mockS3, refusal } from './aws-mocks.ts'

const root = temporaryDirectory()

const newDisk = (): string => temporaryDirectory(root)

/** Runs an instance. Resolves with the offset of a record that it appends. */
async function run(s3: Mock, dataDirectory: string, lease?: boolean): Promise<number> {
  const url = `s3://bucket/orders?endpoint=${s3.url}&region=${region}`
  const backup = { url, restoreIfEmpty: true, lease, credentials: () => credentials }
  const common = { mode: 'inline', logLevel: 'silent', env: {} } as const
  await using broker = await startBroker({ ...common, dataDirectory, backup })
  await broker.ready()
  const messages = [{ partition: 0, value: 'a' }]
  const [sent] = await broker.client().producer().send({ topic: 'runs', messages })
  return Number(sent?.offset)
}

test.each([
  ['ignores', undefined],
  ['answers 501 to', refusal(501, 'NotImplemented')],
  ['answers 400 NotImplemented to', refusal(400, 'NotImplemented')],
  ['answers 400 InvalidArgument to', refusal(400, 'InvalidArgument')],
])('on a store that %s the condition, an instance runs only without a lease', async (_, reply) => {
  await using _guard = await guardAws()
  const s3 = await mockS3(({ headers }) => ('if-none-match' in headers ? reply : undefined))
  const message = expect.stringMatching(/not support conditional writes.*backup.lease to false/)
  const used = newDisk()
  expect(await run(s3, used, false)).toBe(0)
  for (const disk of [newDisk(), used])
    await expect(run(s3, disk)).rejects.toMatchObject({ name: 'ConfigError', message })
  expect(await run(s3, newDisk(), false)).toBe(1)
})

test('a store that could not be checked at the start is checked before clients are served', async () => {
  await using _guard = await guardAws()
  let refusals = 1
  const s3 = await mockS3(({ url }) =>
    url.endsWith('write-check') && refusals-- > 0 ? refusal(403, 'AccessDenied') : undefined,
  )
  const used = newDisk()
  await run(s3, used, false)
  await expect(run(s3, used)).rejects.toThrow('does not support conditional writes')
  expect(refusals).toBeLessThan(0)
})
