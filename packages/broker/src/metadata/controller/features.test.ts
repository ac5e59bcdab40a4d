import { expect, test } from 'vitest'
import {
  consumerGroupsEnabled,
  groupVersion,
  klammVersion,
  supportedFeatures,
  transactionsEnabled,
  transactionVersion,
} from '../records/features.ts'
import { TestCluster } from '../testing/test-cluster.ts'
import type { FeatureUpdate } from './types.ts'

const knowing = (maxLevel: number) => ({
  features: [{ name: klammVersion, minLevel: 0, maxLevel }],
})

function update(
  c: TestCluster,
  level: number,
  { name = klammVersion, direction = 'up', validateOnly = false }: Partial<Options> = {},
): string {
  const { error, message } = c.commit(
    c.controller.updateFeatures([{ name, level, direction }], validateOnly),
  )
  return message ?? error
}

interface Options extends FeatureUpdate {
  readonly validateOnly: boolean
}

test('a feature level can be raised once all brokers support it, but cannot be lowered', () => {
  const c = new TestCluster()
  c.register(1, knowing(1))
  c.register(2, { incarnation: 7 })
  expect(update(c, 1)).toContain('Broker 2 does not support this level')
  c.register(2, { incarnation: 7, ...knowing(1) })
  expect(update(c, 1, { direction: 'down' })).toContain('downgrade must not exceed')
  expect(update(c, 1, { validateOnly: true })).toBe('NONE')
  expect(c.image.featureLevel(klammVersion)).toBe(0)
  expect(update(c, 1)).toBe('NONE')
  expect(c.image.featureLevel(klammVersion)).toBe(1)
  expect(update(c, 1)).toBe('NONE')
  expect(update(c, 0, { direction: 'down' })).toMatch(/Downgrading .* not supported/)
  expect(c.register(3).error).toBe('UNSUPPORTED_VERSION')
})

test('an unsupported feature or level fails the whole request', () => {
  const c = new TestCluster()
  expect(update(c, 99)).toContain(
    `The controller supports levels 0 to ${supportedFeatures[0]?.maxLevel}`,
  )
  expect(update(c, 1, { name: 'streams.version' })).toContain('Unknown feature')
  const known = { name: klammVersion, level: 1, direction: 'up' } as const
  const outcome = c.controller.updateFeatures([known, { ...known, name: 'x' }], false)
  expect(outcome).toMatchObject({ records: [], reply: { error: 'INVALID_UPDATE_VERSION' } })
  expect(c.controller.updateFeatures([known, known], false).reply.message).toContain('once')
})

test('operations that need a feature level are rejected until it is finalized', () => {
  const c = new TestCluster()
  const quota = {
    entity: [{ type: 'user', name: 'u' }],
    changes: [{ key: 'producer_byte_rate', value: 1 }],
  }
  const alter = () => c.commit(c.controller.alterClientQuotas([quota], false))[0]?.error
  expect(alter()).toBe('UNSUPPORTED_VERSION')
  expect(update(c, 1)).toBe('NONE')
  expect(alter()).toBe('NONE')
})

test('transactions and consumer groups stay off until every broker supports them', () => {
  const c = new TestCluster()
  const enabled = () => [transactionsEnabled, consumerGroupsEnabled].map(is => is(c.image))
  c.register(1, { features: [...supportedFeatures] })
  c.register(2, { incarnation: 7, ...knowing(2) })
  expect(update(c, 1, { name: transactionVersion })).toContain('Broker 2 does not support')
  expect(enabled()).toEqual([false, false])
  c.register(2, { incarnation: 7, features: [...supportedFeatures] })
  expect(update(c, 1, { name: transactionVersion })).toBe('NONE')
  expect(enabled()).toEqual([true, false])
  expect(update(c, 1, { name: groupVersion })).toBe('NONE')
  for (const { name, maxLevel } of supportedFeatures)
    expect(update(c, maxLevel, { name })).toBe('NONE')
  expect(enabled()).toEqual([true, true])
  expect(c.register(3, knowing(2)).error).toBe('UNSUPPORTED_VERSION')
})
