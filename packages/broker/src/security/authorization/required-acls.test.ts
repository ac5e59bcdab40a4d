import { expect, test } from 'vitest'
import { accessTable } from './acl-table.ts'
import { accessOf, aliceMay } from './testing/access-of.ts'

/** Alice may do everything with the group `g` and with `topics`. */
function refusalOf(
  api: 'CreateTopics' | 'AlterConfigs' | 'IncrementalAlterConfigs',
  item: object,
  topics: string[],
) {
  const acls = topics.map(resourceName =>
    aliceMay({ resourceType: 'topic', resourceName, operation: 'all' }),
  )
  const group = aliceMay({ resourceType: 'group', resourceName: 'g', operation: 'all' })
  const only = aliceMay({
    resourceType: 'topic',
    resourceName: 'unreadable',
    operation: 'alterConfigs',
  })
  const access = accessOf([group, only, ...acls])
  return accessTable[api].items?.[0]?.need.authorizationError(
    item,
    { access, apiVersion: 0 },
    undefined,
  )
}

test.each(['errors.deadletterqueue.topic.name', 'klamm.backoff.topic'])(
  '%s needs Write on the topic that it names',
  name => {
    const item = (value: string | null) => ({
      resourceType: 32,
      resourceName: 'g',
      configs: [{ name, value }],
    })
    for (const api of ['AlterConfigs', 'IncrementalAlterConfigs'] as const) {
      expect(refusalOf(api, item(' dlq.q'), [])).toBe('TOPIC_AUTHORIZATION_FAILED')
      expect(refusalOf(api, item(' dlq.q'), ['dlq.q'])).toBeUndefined()
      expect(refusalOf(api, item(null), [])).toBeUndefined()
    }
  },
)

test('a schedule target needs Write on its three topics, and Read on the schedule topic', () => {
  const configs = [{ name: 'klamm.schedule.target', value: 'q' }]
  const all = ['q.later', 'q', 'q.high', 'q.low']
  expect(refusalOf('CreateTopics', { name: 'q.later', configs }, all)).toBeUndefined()
  for (const missing of all) {
    const others = all.filter(name => name !== missing)
    expect(refusalOf('CreateTopics', { name: 'q.later', configs }, others)).toBe(
      'TOPIC_AUTHORIZATION_FAILED',
    )
  }
  const unreadable = { resourceType: 2, resourceName: 'unreadable', configs }
  expect(refusalOf('AlterConfigs', { ...unreadable, configs: [] }, all)).toBeUndefined()
  expect(refusalOf('AlterConfigs', unreadable, all)).toBe('TOPIC_AUTHORIZATION_FAILED')
})
