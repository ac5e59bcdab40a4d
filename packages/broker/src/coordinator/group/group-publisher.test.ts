// Tests which metadata changes are passed on to the group coordinator.

import { expect, test } from 'vitest'
import type { GroupConfig } from './core/types.ts'
import { GroupPublisher } from './group-publisher.ts'
import type { GroupService } from './group-service.ts'

function publisher() {
  const told: string[] = []
  const groups = {
    runtime: { metadataChanged: () => {} },
    configure: (config: GroupConfig) => told.push(`configured ${config}`),
    topicsDeleted: (topics: readonly { readonly name: string }[]) =>
      told.push(`deleted ${topics.map(({ name }) => name).join()}`),
  }
  const publisher = new GroupPublisher({
    groups: groups as never as GroupService,
    configOf: image => image as never as GroupConfig,
  })
  return { told, publisher }
}

test('the coordinator is notified only of deleted topics', () => {
  const { told, publisher: groups } = publisher()
  const [a, b] = [
    { name: 'a', id: 'a' },
    { name: 'b', id: 'b' },
  ]
  const topics = [
    { before: a, after: undefined },
    { before: b, after: b },
    { before: undefined, after: b },
  ]
  groups.publish({ topics, configs: [] } as never)
  groups.publish({ topics: [], configs: [] } as never)
  expect(told).toEqual(['deleted a'])
})

test('the coordinator is reconfigured when a broker config changes', () => {
  const { told, publisher: groups } = publisher()
  const after = 'as it is now'
  groups.publish({ topics: [], configs: [{ type: 'topic', name: 't' }], after } as never)
  expect(told).toEqual([])
  groups.publish({ topics: [], configs: [{ type: 'broker', name: '' }], after } as never)
  expect(told).toEqual(['configured as it is now'])
})
