import { expect, test } from 'vitest'
import { TestCluster } from '../testing/test-cluster.ts'
import type { QuotaAlteration } from './types.ts'

type Entity = QuotaAlteration['entity']
type Limits = Readonly<Record<string, number | undefined>>

const user = (name?: string) => ({ type: 'user', name })
const client = (name?: string) => ({ type: 'client-id', name })
const ip = (name?: string) => ({ type: 'ip', name })

function upgraded(): TestCluster {
  const cluster = new TestCluster()
  cluster.useAllFeatures()
  return cluster
}

function alteration(entity: Entity, limits: Limits): QuotaAlteration {
  return { entity, changes: Object.entries(limits).map(([key, value]) => ({ key, value })) }
}

function alter(c: TestCluster, alterations: readonly QuotaAlteration[], validateOnly = false) {
  return c
    .commit(c.controller.alterClientQuotas(alterations, validateOnly))
    .map(({ error, message }) => message ?? error)
}

const quotasOf = (c: TestCluster) =>
  c.image.quotas.all().map(({ entity, limits }) => [entity, Object.fromEntries(limits)])

test('quotas are set, changed and removed, and only differences are written', () => {
  const c = upgraded()
  const both = { producer_byte_rate: 1000, request_percentage: 0.5 }
  expect(alter(c, [alteration([client('c'), user('u')], both)])).toEqual(['NONE'])
  expect(quotasOf(c)).toEqual([[[user('u'), client('c')], both]])
  const length = c.log.length
  expect(alter(c, [alteration([user('u'), client('c')], both)])).toEqual(['NONE'])
  expect(c.log).toHaveLength(length)
  alter(c, [alteration([user('u'), client('c')], { producer_byte_rate: undefined })])
  expect(quotasOf(c)).toEqual([[[user('u'), client('c')], { request_percentage: 0.5 }]])
  alter(c, [alteration([user('u'), client('c')], { request_percentage: undefined })])
  expect(c.image.quotas.isEmpty).toBe(true)
})

test('the default entity and a named entity have separate quotas', () => {
  const c = upgraded()
  alter(c, [
    alteration([ip()], { connection_creation_rate: 5 }),
    alteration([ip('::1')], { connection_creation_rate: 6 }),
  ])
  expect(quotasOf(c)).toEqual([
    [[ip('::1')], { connection_creation_rate: 6 }],
    [[ip()], { connection_creation_rate: 5 }],
  ])
})

test('different spellings of an IP address refer to the same quota', () => {
  const c = upgraded()
  alter(c, [alteration([ip('0:0:0:0:0:0:0:1')], { connection_creation_rate: 5 })])
  alter(c, [alteration([ip('::1')], { connection_creation_rate: 6 })])
  alter(c, [alteration([ip('::ffff:10.0.0.1')], { connection_creation_rate: 7 })])
  expect(quotasOf(c)).toEqual([
    [[ip('10.0.0.1')], { connection_creation_rate: 7 }],
    [[ip('::1')], { connection_creation_rate: 6 }],
  ])
})

test('a validate-only request changes nothing', () => {
  const c = upgraded()
  const limits = { producer_byte_rate: 5 }
  expect(alter(c, [alteration([user('u')], limits)], true)).toEqual(['NONE'])
  expect(alter(c, [alteration([user('')], limits)], true)).toEqual(['Empty user not supported'])
  expect(c.image.quotas.isEmpty).toBe(true)
})

const refusals: readonly (readonly [Entity, Limits, string])[] = [
  [[], { producer_byte_rate: 5 }, 'empty'],
  [[client('a')], { producer_byte_rate: 0 }, 'greater than 0'],
  [[client('a')], { producer_byte_rate: -1 }, 'greater than 0'],
  [[client('a')], { producer_byte_rate: 1.5 }, 'fractional'],
  [[client('a')], { request_percentage: Number.NaN }, 'finite'],
  [[client('a')], { nonsense: 5 }, 'Invalid configuration key'],
  [[client('a')], { connection_creation_rate: 5 }, 'Invalid configuration key'],
  [[client('')], { producer_byte_rate: 5 }, 'Empty client-id'],
  [[client('a'.repeat(256))], { producer_byte_rate: 5 }, 'at most 255'],
  [[client('a'), client('b')], { producer_byte_rate: 5 }, 'more than one client-id'],
  [[{ type: 'group', name: 'g' }], { producer_byte_rate: 5 }, 'Unhandled'],
  [[ip('10.0.0.1')], { producer_byte_rate: 5 }, 'Invalid configuration key'],
  [[ip('not an ip')], { connection_creation_rate: 5 }, 'not a valid IP'],
  [[ip('10.0.0.256')], { connection_creation_rate: 5 }, 'not a valid IP'],
  [[ip('10.0.0.1'), user('u')], { connection_creation_rate: 5 }, 'cannot be combined'],
]

test('invalid entries are rejected without affecting the valid ones in the request', () => {
  const c = upgraded()
  const good = alteration([user('u')], { consumer_byte_rate: 7 })
  const bad = refusals.map(([entity, limits]) => alteration(entity, limits))
  const [first, ...answers] = alter(c, [good, ...bad])
  expect(first).toBe('NONE')
  refusals.forEach(([, , reason], index) => {
    expect(answers[index]).toContain(reason)
  })
  expect(quotasOf(c)).toEqual([[[user('u')], { consumer_byte_rate: 7 }]])
  const twice = [alteration([user('v')], {}), alteration([user('v')], {})]
  expect(alter(c, twice)).toEqual([
    'NONE',
    'The quota entity appears more than once in the request.',
  ])
})
