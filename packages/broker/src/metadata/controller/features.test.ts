import { expect, test } from 'vitest'
import {
  hasRequiredLevels,
  klammVersion,
  requiredLevels,
  supportedFeatures,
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

test('a stopped broker does not prevent the required levels, and then stays fenced', () => {
  const c = new TestCluster()
  const updates = requiredLevels.map(
    ({ name, level }) => ({ name, level, direction: 'up' }) as const,
  )
  const raise = () => c.commit(c.controller.updateFeatures(updates, false)).message
  c.register(1, { features: supportedFeatures })
  c.register(2, knowing(2))
  c.heartbeat(2)
  expect(raise()).toContain('Broker 2 does not support')
  c.kill([2])
  expect([raise(), hasRequiredLevels(c.image)]).toEqual([undefined, true])
  expect(c.heartbeat(2)).toMatchObject({ error: 'STALE_BROKER_EPOCH', isFenced: true })
  expect(c.register(2, knowing(2)).error).toBe('UNSUPPORTED_VERSION')
  c.register(2, { features: supportedFeatures })
  expect(c.heartbeat(2).isFenced).toBe(false)
})
