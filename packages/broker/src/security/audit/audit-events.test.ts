import {
  AddRaftVoter,
  AlterUserScramCredentials,
  type ApiSchema,
  CreateAcls,
  CreateTopics,
  DeleteRecords,
  Fetch,
  IncrementalAlterConfigs,
  WriteTxnMarkers,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { accessOf } from '../authorization/testing/access-of.ts'
import { auditEvents, isAudited, itemsOf } from './audit-events.ts'

const secret = 'a canary'
const acl = { resourceType: 2, resourceName: 'orders', resourcePatternType: 4, principal: 'User:a' }

test.each<[ApiSchema, object, object, readonly string[]]>([
  [
    CreateTopics,
    { topics: [{ name: 'a' }, { name: 'b' }] },
    { topics: [{ errorCode: 0 }, { errorCode: 36 }] },
    ['a NONE', 'b TOPIC_ALREADY_EXISTS'],
  ],
  [
    CreateTopics,
    { topics: [{ name: 'a' }, { name: 'a' }, { name: 'b' }] },
    { topics: [{ errorCode: 42 }, { errorCode: 0 }] },
    ['a INVALID_REQUEST', 'b NONE'],
  ],
  [AddRaftVoter, { voterId: 4 }, { errorCode: 31 }, ['4 CLUSTER_AUTHORIZATION_FAILED']],
  [
    IncrementalAlterConfigs,
    {
      resources: [
        {
          resourceName: 'a',
          configs: [{ name: 'sasl.jaas.config', value: secret }, { name: 'b' }],
        },
        { resourceName: 'c', configs: [{ name: 'd', value: secret }] },
      ],
    },
    { responses: [{ errorCode: 0 }, { errorCode: 29 }] },
    ['a: sasl.jaas.config NONE', 'a: b NONE', 'c: d TOPIC_AUTHORIZATION_FAILED'],
  ],
  [
    AlterUserScramCredentials,
    { deletions: [], upsertions: [{ name: 'alice', salt: secret, saltedPassword: secret }] },
    { results: [{ errorCode: 0 }] },
    ['alice NONE'],
  ],
  [
    DeleteRecords,
    { topics: [{ name: 'a' }, { name: 'b' }] },
    {
      topics: [
        { name: 'a', partitions: [{ errorCode: 0 }, { errorCode: 29 }] },
        { name: 'b', partitions: [{ errorCode: 0 }] },
      ],
    },
    ['a TOPIC_AUTHORIZATION_FAILED', 'b NONE'],
  ],
  [
    WriteTxnMarkers,
    { markers: [{ producerId: 7, transactionResult: false, topics: [{ name: 'a' }] }] },
    { markers: [{ producerId: 7, topics: [{ name: 'a', partitions: [{ errorCode: 47 }] }] }] },
    ['a: abort producer 7 INVALID_PRODUCER_EPOCH'],
  ],
  [
    CreateAcls,
    { creations: [{ ...acl, host: '*', operation: 3, permissionType: 3 }] },
    { results: [{ errorCode: 31 }] },
    ['topic prefixed orders User:a * read allow CLUSTER_AUTHORIZATION_FAILED'],
  ],
])('audits %o with the result of each item, and without secrets', (schema, asked, answer, told) => {
  expect(isAudited(schema, asked as never)).toBe(true)
  const items = itemsOf(schema, asked as never, answer as never)
  expect(items.map(({ what, error }) => `${what} ${error}`)).toEqual(told)
  expect(JSON.stringify(items)).not.toContain(secret)
})

test('audits a failed request with its error, and skips reads and validate-only requests', () => {
  const request = { topics: [{ name: 'a' }] }
  expect(itemsOf(CreateTopics, request as never, 'REQUEST_TIMED_OUT')).toEqual([
    { what: 'a', error: 'REQUEST_TIMED_OUT' },
  ])
  expect(isAudited(Fetch, request as never)).toBe(false)
  expect(isAudited(CreateTopics, { ...request, validateOnly: true } as never)).toBe(false)
})

test('audits every successful item of a huge request, in events of bounded size', () => {
  const about = { time: 1, broker: 1, api: 'DeleteTopics' }
  const context = { access: accessOf([]), clientId: '\0'.repeat(30_000) }
  const items = Array.from({ length: 5_000 }, (_, i) => {
    const what = `${i}${'\0'.repeat(30_000)}`
    return { what, error: i % 2 === 0 ? 'NONE' : 'TOPIC_AUTHORIZATION_FAILED' } as const
  })
  const events = auditEvents(context, { ...about, items })
  const done = events.flatMap(event => event.items.filter(({ error }) => error === 'NONE'))
  expect(done.map(({ what }) => Number.parseInt(what, 10))).toEqual(
    Array.from({ length: 2_500 }, (_, i) => 2 * i),
  )
  expect(events.at(-1)?.moreRefused).toBe(2_490)
  for (const event of events) expect(JSON.stringify(event).length).toBeLessThan(250_000)
})
