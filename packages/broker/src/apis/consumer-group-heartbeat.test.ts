// The KIP-848 handlers with a real group service behind them, on an in-memory log.

import { seededRandom } from '@klamm/base'
import { type ConsumerGroupHeartbeatRequest, errorCodes } from '@klamm/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Access } from '../security/authorization/access.ts'
import { accessOf, aliceMay } from '../security/authorization/testing/access-of.ts'
import { consumerGroupDescribe } from './consumer-group-describe.ts'
import { consumerGroupHeartbeat } from './consumer-group-heartbeat.ts'
import { describeGroups } from './describe-groups.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { groupBroker, idOfSecret, idOfT } from './testing/group-broker.ts'

async function broker() {
  const needs = { ...(await groupBroker()), random: seededRandom(1) }
  onTestFinished(() => needs.groups[Symbol.asyncDispose]())
  const send = (
    fields: Partial<ConsumerGroupHeartbeatRequest>,
    access?: Access,
    apiVersion = 1,
  ) => {
    const options = { apiVersion, ...(access && { access }) }
    return ask(consumerGroupHeartbeat, needs, options, { groupId: 'g', memberId: 'a', ...fields })
  }
  return { needs, send }
}

const joining = { rebalanceTimeoutMs: 9_000, subscribedTopicNames: ['t'], topicPartitions: [] }
const readsGroup = aliceMay({ resourceType: 'group', resourceName: 'g' })
const alice = accessOf([readsGroup, aliceMay({ resourceType: 'topic', resourceName: 't' })])

test('v0 generates the member id, and v1 requires one', async () => {
  const { send } = await broker()
  expect(await send({ ...joining, memberId: '' }, undefined, 0)).toMatchObject({
    errorCode: 0,
    memberId: expect.stringMatching(/^[\w-]{22}$/),
    memberEpoch: 1,
    heartbeatIntervalMs: 5_000,
    assignment: { topicPartitions: [{ topicId: idOfT, partitions: [0, 1] }] },
  })
  expect(await send({ ...joining, memberId: '' })).toMatchObject({
    errorCode: errorCodes.INVALID_REQUEST,
    errorMessage: 'MemberId must not be empty.',
  })
})

test('an invalid pattern, or a topic that the client may not describe, is rejected', async () => {
  const { needs, send } = await broker()
  const errors = [
    await send({ ...joining, subscribedTopicRegex: 't(' }),
    await send({ ...joining, subscribedTopicNames: ['t', 'secret'] }, alice),
    await send({ ...joining, groupId: 'other' }, alice),
  ].map(({ errorCode }) => errorCode)
  expect(errors).toEqual([
    errorCodes.INVALID_REGULAR_EXPRESSION,
    errorCodes.TOPIC_AUTHORIZATION_FAILED,
    errorCodes.GROUP_AUTHORIZATION_FAILED,
  ])
  expect(needs.log.logEndOffset).toBe(0)
})

test.each([
  ['alice', alice, [idOfT]],
  ['a client with all permissions', undefined, [idOfSecret, idOfT]],
])(
  'a pattern sent by %s matches only topics that the sender may describe',
  async (_who, access, topicIds) => {
    const { needs, send } = await broker()
    const pattern = { subscribedTopicNames: null, subscribedTopicRegex: '[a-z]+' }
    const { memberEpoch } = await send({ ...joining, ...pattern }, access)
    await vi.waitFor(async () => {
      needs.clock.advance(1)
      const { assignment } = await send({ memberEpoch, topicPartitions: [] }, access)
      expect(assignment?.topicPartitions.map(({ topicId }) => topicId)).toEqual(topicIds)
    })
  },
)

test.each(versionsOf(consumerGroupDescribe))('ConsumerGroupDescribe v%i', async apiVersion => {
  const { needs, send } = await broker()
  await send({ ...joining, instanceId: 'i', rackId: 'zone-a', serverAssignor: 'range' })
  const request = { groupIds: ['g', 'none', 'g', ''], includeAuthorizedOperations: true }
  const { groups } = await ask(consumerGroupDescribe, needs, { apiVersion }, request)
  const assignment = { topicPartitions: [{ topicId: idOfT, topicName: 't', partitions: [0, 1] }] }
  expect(groups).toMatchObject([
    { groupState: 'Stable', groupEpoch: 1, assignmentEpoch: 1, assignorName: 'range' },
    { errorCode: errorCodes.GROUP_ID_NOT_FOUND, errorMessage: 'Group none not found.' },
    { errorCode: errorCodes.INVALID_GROUP_ID },
  ])
  expect(groups[0]?.members).toEqual([
    {
      memberId: 'a',
      instanceId: 'i',
      rackId: 'zone-a',
      memberEpoch: 1,
      clientId: 'client',
      clientHost: '/127.0.0.1',
      subscribedTopicNames: ['t'],
      subscribedTopicRegex: '',
      assignment,
      targetAssignment: assignment,
      memberType: apiVersion >= 1 ? 1 : -1,
    },
  ])
})

test('a group is hidden from a client that may not describe its topics', async () => {
  const { needs, send } = await broker()
  await send({ ...joining, subscribedTopicNames: ['t', 'secret'] })
  const options = { apiVersion: 1, access: alice }
  const { groups } = await ask(consumerGroupDescribe, needs, options, { groupIds: ['g'] })
  expect(groups).toMatchObject([{ errorCode: errorCodes.TOPIC_AUTHORIZATION_FAILED, members: [] }])
})

test('a consumer group is reported with its type, and DescribeGroups does not find it', async () => {
  const { needs, send } = await broker()
  await send(joining)
  expect(needs.groups.report()).toEqual([
    { groupId: 'g', type: 'consumer', state: 'Stable', members: 1, offsets: [] },
  ])
  const { groups } = await ask(describeGroups, needs, { apiVersion: 6 }, { groups: ['g'] })
  expect(groups).toMatchObject([{ errorCode: errorCodes.GROUP_ID_NOT_FOUND, groupState: 'Dead' }])
})
