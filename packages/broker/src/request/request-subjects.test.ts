import { zeroUuid } from '@klamm/base'
import { type ApiSchema, apiKeys, apiSchemas, Fetch } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import { noSubjects, type SubjectLookup, subjectKindsOf, subjectsOf } from './request-subjects.ts'

const lookup: SubjectLookup = {
  topicName: topicId => (topicId === 'known' ? 'orders' : undefined),
  fetchSession: () => [{ topicId: 'known', partitions: [1, 2, 3] }],
  shareSession: () => [],
}

function defaultsOf({ request }: ApiSchema): Record<string, unknown> {
  return Object.fromEntries(Object.entries(request).map(([name, field]) => [name, field.default]))
}

const ofClients = apiSchemas.filter(({ name }) => apiKeys[name].allowedCallers === 'anyone')

test('every API with a group id or transactional id can be matched by it', () => {
  for (const kind of ['groupId', 'transactionalId'] as const) {
    for (const schema of ofClients.filter(({ request }) => kind in request)) {
      const subjects = subjectsOf(
        schema.name,
        () => ({ ...defaultsOf(schema), [kind]: 'x' }),
        lookup,
      )
      expect([schema.name, subjects[`${kind}s`]]).toEqual([schema.name, ['x']])
      expect(subjectKindsOf(schema.name)).toContain(kind)
    }
  }
})

test('an empty request names nothing', () => {
  for (const schema of ofClients.filter(({ request }) => !('partitionIndex' in request))) {
    expect(subjectsOf(schema.name, () => defaultsOf(schema), lookup)).toEqual(noSubjects)
  }
})

test('requests with credentials are never decoded', () => {
  const decode = vi.fn()
  for (const api of ['SaslAuthenticate', 'AlterUserScramCredentials', 'AlterConfigs'] as const) {
    expect(subjectsOf(api, decode, lookup)).toEqual(noSubjects)
  }
  expect(decode).not.toHaveBeenCalled()
})

test('an incremental fetch names what it lists and what stays in its session', () => {
  const request = {
    ...defaultsOf(Fetch),
    sessionEpoch: 5,
    topics: ['known', 'unknown'].map(topicId => ({
      topic: '',
      topicId,
      partitions: [{ partition: 1 }],
    })),
    forgottenTopicsData: [{ topic: 'orders', topicId: zeroUuid, partitions: [2] }],
  }
  expect(subjectsOf('Fetch', () => request, lookup).partitions).toEqual([
    { topic: 'orders', partition: 1 },
    { topic: 'unknown', partition: 1 },
    { topic: 'orders', partition: 3 },
  ])
})
