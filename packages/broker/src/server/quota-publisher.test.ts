import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import {
  imageAfter,
  MetadataImage,
  type MetadataRecord,
  maxClientIdLength,
} from '../metadata/index.ts'
import { QuotaPublisher } from './quota-publisher.ts'

const layers = { broker: new Map(), brokerDefault: new Map(), static: new Map() }

const quota = (type: 'user' | 'client-id' | 'ip', name: string | undefined, value?: number) =>
  ({
    kind: 'clientQuota',
    entity: [{ type, name }],
    key: type === 'ip' ? 'connection_creation_rate' : 'producer_byte_rate',
    value,
  }) as const satisfies MetadataRecord

test('tracks all overlong client ids as the empty id, so that they cannot fill memory', () => {
  const clock = new TestClock()
  const keeper = new QuotaPublisher(clock, 10, () => layers)
  const position = { ...MetadataImage.empty.position, offset: 1 }
  const after = imageAfter(MetadataImage.empty, [quota('client-id', undefined, 100)], position)
  keeper.publish({ before: MetadataImage.empty, after })
  const longest = 'x'.repeat(maxClientIdLength)
  expect(keeper.accountOf('ANONYMOUS', `${longest}1`)).toBe(
    keeper.accountOf('ANONYMOUS', `${longest}2`),
  )
  expect(keeper.accountOf('ANONYMOUS', `${longest}1`)).toBe(keeper.accountOf('ANONYMOUS', null))
  expect(keeper.accountOf('ANONYMOUS', longest)).not.toBe(keeper.accountOf('ANONYMOUS', null))
})

test('a quota applies from the metadata update that sets it until the one that removes it', () => {
  const clock = new TestClock()
  const keeper = new QuotaPublisher(clock, 10, () => layers)
  let image = MetadataImage.empty
  const commit = (...records: MetadataRecord[]) => {
    const { position } = image
    const after = imageAfter(image, records, { ...position, offset: position.offset + 1 })
    keeper.publish({ before: image, after })
    image = after
  }
  const held = (clientId: string | null) =>
    keeper
      .accountOf('ANONYMOUS', clientId)
      ?.recordTransferredBytes('produce', 1_100, clock.monotonicMs())
  expect(held('c')).toBeUndefined()
  commit(quota('client-id', 'c', 100), quota('ip', undefined, 1))
  expect([held('c'), held('d'), held(null)]).toEqual([1_000, 0, 0])
  commit({ kind: 'noOp' }, quota('user', 'ANONYMOUS', 1_000))
  expect([held('c'), held(null)]).toEqual([0, 0])
  const connections = Array.from({ length: 20 }, () => keeper.admits('10.0.0.1', Infinity))
  expect(connections.filter(Boolean)).toHaveLength(10)
  commit(quota('client-id', 'c'), quota('ip', undefined), quota('user', 'ANONYMOUS'))
  expect(held('c')).toBeUndefined()
  expect(keeper.admits('10.0.0.1', Infinity)).toBe(true)
})

test('limits the total ingress and egress of all clients, even without client quotas', () => {
  const clock = new TestClock()
  const set = new Map<string, string>()
  const keeper = new QuotaPublisher(clock, 10, () => ({ ...layers, broker: set }))
  const { empty } = MetadataImage
  const publish = () => keeper.publish({ before: empty, after: empty })
  const held = (clientId: string, api: 'produce' | 'fetch' = 'produce') =>
    keeper.accountOf('ANONYMOUS', clientId)?.recordTransferredBytes(api, 600, clock.monotonicMs())
  publish()
  expect(held('c')).toBeUndefined()
  set.set('max.ingress.bytes.per.second', '100')
  publish()
  expect([held('c'), held('d'), held('c', 'fetch')]).toEqual([0, 2_000, 0])
  set.set('max.ingress.bytes.per.second', '-1')
  set.set('max.egress.bytes.per.second', '50')
  publish()
  expect(keeper.accountOf('ANONYMOUS', 'c')?.maxFetchBytes(0)).toBe(500)
  expect([held('c'), held('c', 'fetch')]).toEqual([0, 2_000])
  set.clear()
  publish()
  expect(held('c')).toBeUndefined()
})
