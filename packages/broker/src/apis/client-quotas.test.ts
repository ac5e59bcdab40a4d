// Tests every version of DescribeClientQuotas and AlterClientQuotas through the wire encoding.

import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { TestCluster } from '../metadata/testing/test-cluster.ts'
import { alterClientQuotas } from './alter-client-quotas.ts'
import { describeClientQuotas } from './describe-client-quotas.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { clusterOf, servicesOf } from './testing/cluster.ts'

const part = (entityType: string, entityName: string | null) => ({ entityType, entityName })
const set = (key: string, value: number) => ({ key, value, remove: false })

const user = part('user', 'u')
const anyClient = part('client-id', null)

async function withQuotas(): Promise<TestCluster> {
  const cluster = clusterOf()
  cluster.useAllFeatures()
  const entries = [
    { entity: [user], ops: [set('producer_byte_rate', 1)] },
    { entity: [user, anyClient], ops: [set('producer_byte_rate', 2)] },
    { entity: [anyClient], ops: [set('producer_byte_rate', 3)] },
    { entity: [part('ip', '10.0.0.1')], ops: [set('connection_creation_rate', 4)] },
  ]
  await ask(alterClientQuotas, servicesOf(cluster), { apiVersion: 1 }, { entries })
  return cluster
}

for (const apiVersion of versionsOf(alterClientQuotas)) {
  test(`version ${apiVersion} of AlterClientQuotas returns a result per entity`, async () => {
    const cluster = clusterOf()
    cluster.useAllFeatures()
    const entries = [
      { entity: [anyClient, user], ops: [set('request_percentage', 12.5)] },
      { entity: [user], ops: [set('nonsense', 1)] },
    ]
    const services = servicesOf(cluster)
    const response = await ask(alterClientQuotas, services, { apiVersion }, { entries })
    expect(response.entries).toMatchObject([
      { errorCode: errorCodes.NONE, errorMessage: null, entity: [anyClient, user] },
      { errorCode: errorCodes.INVALID_REQUEST, entity: [user] },
    ])
    const described = await ask(describeClientQuotas, services, { apiVersion }, {})
    expect(described.entries).toEqual([
      { entity: [user, anyClient], values: [{ key: 'request_percentage', value: 12.5 }] },
    ])
    const removal = { key: 'request_percentage', value: 0, remove: true }
    const removed = { entries: [{ entity: [user, anyClient], ops: [removal] }] }
    await ask(alterClientQuotas, services, { apiVersion }, { ...removed, validateOnly: true })
    expect(cluster.image.quotas.isEmpty).toBe(false)
    await ask(alterClientQuotas, services, { apiVersion }, removed)
    expect(cluster.image.quotas.isEmpty).toBe(true)
  })
}

const named = (entityType: string, match: string) => ({ entityType, matchType: 0, match })
const defaultOf = (entityType: string) => ({ entityType, matchType: 1, match: null })
const any = (entityType: string) => ({ entityType, matchType: 2, match: null })

test.each([
  [[], false, [1, 2, 3, 4]],
  [[], true, []],
  [[named('user', 'u')], false, [1, 2]],
  [[named('user', 'u')], true, [1]],
  [[named('user', 'v')], false, []],
  [[any('client-id')], false, [2, 3]],
  [[defaultOf('client-id'), any('user')], true, [2]],
  [[defaultOf('user')], false, []],
  [[any('ip')], true, [4]],
])('the filter %j (strict: %s) matches the quotas %j', async (components, strict, values) => {
  const services = servicesOf(await withQuotas())
  const request = { components, strict }
  const response = await ask(describeClientQuotas, services, { apiVersion: 1 }, request)
  const found = response.entries?.map(entry => entry.values[0]?.value)
  expect(found?.sort()).toEqual(values)
})

test.each([
  [[any('ip'), any('user')], 'INVALID_REQUEST'],
  [[any('user'), defaultOf('user')], 'INVALID_REQUEST'],
  [[{ ...any('user'), matchType: 3 }], 'INVALID_REQUEST'],
  [[{ ...any('user'), match: 'u' }], 'INVALID_REQUEST'],
  [[{ ...named('user', 'u'), match: null }], 'INVALID_REQUEST'],
  [[any('group')], 'UNSUPPORTED_VERSION'],
] as const)('rejects the filter %j', async (components, error) => {
  const services = servicesOf(clusterOf())
  const response = await ask(describeClientQuotas, services, { apiVersion: 1 }, { components })
  expect(response).toMatchObject({ errorCode: errorCodes[error], entries: null })
})
