// The authorization cache stays bounded when clients send arbitrary resource names.

import { expect, test } from 'vitest'
import { clusterLayers, MetadataImage } from '../../metadata/index.ts'
import { Access } from './access.ts'
import { AccessControl } from './access-control.ts'

const asker = { principal: 'User:alice', host: '10.0.0.1' }
const policy = { superUsers: new Set<string>(), allowsWithoutAcl: true }
const rules = { acls: MetadataImage.empty.acls, policy }

test('caches each decision once, and none for names longer than a valid topic name', () => {
  let count = 0
  const onCached = () => {
    count += 1
  }
  const access = new Access(asker, { rules, topicName: () => undefined, onCached })
  for (const length of [1, 249, 249, 250, 30_000]) {
    expect(access.may('read', 'group', 'g'.repeat(length))).toBe(true)
  }
  expect(count).toBe(2)
})

test('evicts the cache when many clients send many names, without changing decisions', () => {
  const name = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
  const config = new Map([['authorizer.class.name', name]])
  const control = new AccessControl({
    image: () => MetadataImage.empty,
    layersOf: image => clusterLayers(image, config),
  })
  const of = (client: number) => {
    const principal = { type: 'User', name: 'mallory' }
    return control.of({ principal, remoteAddress: `10.0.0.${client}:1` })
  }
  const first = of(0)
  const ask = (client: number) => {
    const access = of(client)
    return Array.from({ length: 9_000 }, (_, i) => access.may('read', 'group', `${i}`))
  }
  for (let client = 0; client < 20; client++) expect(ask(client)).not.toContain(true)
  expect(of(0)).toBe(first)
  for (let client = 20; client < 25; client++) expect(ask(client)).not.toContain(true)
  expect(of(0)).not.toBe(first)
})
