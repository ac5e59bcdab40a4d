// The storage mode TIERED, on a provisioner without brokers.

import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { fakeServer } from './fake-server.ts'
import { completed, current, deleted, described, rejection, smallest } from './sdk.ts'

const api = await fakeServer()
const format = () =>
  JSON.parse(readFileSync(join(api.options.home, 'msk.json'), 'utf8')).formatVersion
const storeOf = (arn: string) => api.fake.cluster(arn).spec?.backup as { url: string } | undefined
const change = async (arn: string, StorageMode: 'LOCAL' | 'TIERED') =>
  api.msk.updateStorage({ ...(await current(api.msk, arn)), StorageMode })

test('an update to TIERED gives the cluster a store, which is deleted with it', async () => {
  const arn = await api.created({ StorageMode: 'LOCAL' })
  expect([format(), storeOf(arn)]).toEqual([1, undefined])
  await completed(api.msk, await change(arn, 'TIERED'))
  await api.restart()
  expect([format(), await described(api.msk, arn)]).toMatchObject([2, { StorageMode: 'TIERED' }])
  await expect(change(arn, 'LOCAL')).rejects.toMatchObject(rejection('BadRequest', 'from TIERED'))
  const path = fileURLToPath(storeOf(arn)?.url ?? '')
  expect(path).toContain(join(api.options.home, 'objects'))
  mkdirSync(path, { recursive: true })
  await deleted(api.msk, arn)
  expect(existsSync(path)).toBe(false)
})

test('a cluster can be created with TIERED, but on a strict server not on kafka.t3.small', async () => {
  const arn = await api.created({ StorageMode: 'TIERED' })
  expect(storeOf(arn)?.url).toMatch(/^file:/)
  await deleted(api.msk, arn)
  await api.restart({ strict: true })
  const creation = api.msk.createCluster({ ...smallest, StorageMode: 'TIERED' })
  await expect(creation).rejects.toMatchObject(rejection('BadRequest', 'kafka.t3.small'))
})
