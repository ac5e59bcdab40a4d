// When ACLs are enforced, and for which principals.

import { expect, test } from 'vitest'
import {
  clusterLayers,
  imageAfter,
  MetadataImage,
  type MetadataRecord,
} from '../../metadata/index.ts'
import { anonymous, owner, type Principal } from '../principal.ts'
import { AccessControl } from './access-control.ts'

function controlled(staticConfigs: Readonly<Record<string, string>> = {}) {
  const config = new Map(Object.entries(staticConfigs))
  let image = MetadataImage.empty
  const control = new AccessControl({
    image: () => image,
    layersOf: now => clusterLayers(now, config),
  })
  const change = (...records: MetadataRecord[]): void => {
    image = imageAfter(image, records, { offset: image.position.offset + 1, epoch: 1 })
  }
  const may = (principal: Principal): boolean => {
    const access = control.of({ principal, remoteAddress: '[::ffff:10.0.0.1]:5000' })
    return access.may('read', 'topic', 'orders')
  }
  return { change, may, control }
}

const alice: Principal = { type: 'User', name: 'alice' }
const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'

const newUser: MetadataRecord = {
  kind: 'scramCredential',
  user: 'alice',
  mechanism: 'SCRAM-SHA-512',
  credential: { salt: 's', storedKey: 's', serverKey: 's', iterations: 4_096 },
}

const reading: MetadataRecord = {
  kind: 'acl',
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'orders',
  principal: 'User:alice',
  host: '10.0.0.0/8',
  operation: 'read',
  permission: 'allow',
}

function config(name: string, value: string | undefined): MetadataRecord {
  return { kind: 'config', resourceType: 'broker', resourceName: '', name, value }
}

test('allows all access until the first user is created', () => {
  const { change, may } = controlled()
  expect([may(anonymous), may(alice)]).toEqual([true, true])
  change(newUser)
  expect([may(anonymous), may(alice), may(owner)]).toEqual([false, false, true])
  change(reading)
  expect([may(anonymous), may(alice)]).toEqual([false, true])
  change({ ...reading, kind: 'removeAcl' })
  expect(may(alice)).toBe(false)
  // Deleting the last user does not turn authorization off again.
  change({ kind: 'decoyKey', key: 'k' }, { ...newUser, credential: undefined })
  expect(may(anonymous)).toBe(false)
})

test('the authorizer and its configs can be changed at runtime', () => {
  const { change, may } = controlled({ 'super.users': 'User:root; User:alice' })
  change(config('authorizer.class.name', authorizer))
  expect([may(anonymous), may(alice)]).toEqual([false, true])
  change(config('super.users', 'User:ANONYMOUS'))
  // A super user from the static config remains a super user.
  expect([may(anonymous), may(alice)]).toEqual([true, true])
  change(config('super.users', undefined), config('allow.everyone.if.no.acl.found', 'true'))
  expect(may(anonymous)).toBe(true)
  change(reading)
  expect(may(anonymous)).toBe(false)
  change(config('authorizer.class.name', undefined))
  expect(may(anonymous)).toBe(true)
})

test('connections of the same user from the same host share one Access object', () => {
  const { control } = controlled()
  const first = control.of({ principal: alice, remoteAddress: '10.0.0.1:1' })
  expect(control.of({ principal: alice, remoteAddress: '10.0.0.1:2' })).toBe(first)
  expect(control.of({ principal: alice, remoteAddress: '10.0.0.2:1' })).not.toBe(first)
})
