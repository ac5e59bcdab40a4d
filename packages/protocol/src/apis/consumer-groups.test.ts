// Golden bytes of ConsumerGroupHeartbeat and ConsumerGroupDescribe.

import { defaultsOf } from '../schema.ts'
import { requestGoldens, responseGoldens, sampleUuid, uuidHex } from '../testing/golden.ts'
import { ConsumerGroupDescribe } from './consumer-group-describe.ts'
import { ConsumerGroupHeartbeat } from './consumer-group-heartbeat.ts'

const topicPartitions = [{ topicId: sampleUuid, partitions: [1, 2] }]
const topicPartitionsHex = `02 ${uuidHex} 03 00000001 00000002 00`

requestGoldens(
  ConsumerGroupHeartbeat,
  {
    groupId: 'g',
    memberId: 'm',
    memberEpoch: 7,
    instanceId: 'i',
    rackId: 'r',
    rebalanceTimeoutMs: 256,
    subscribedTopicNames: ['t'],
    subscribedTopicRegex: 'a.*',
    serverAssignor: 'range',
    topicPartitions,
  },
  {
    0: `02 "g" 02 "m" 00000007 02 "i" 02 "r" 00000100 02 02 "t" 06 "range"
      ${topicPartitionsHex} 00`,
    1: `02 "g" 02 "m" 00000007 02 "i" 02 "r" 00000100 02 02 "t" 04 "a.*" 06 "range"
      ${topicPartitionsHex} 00`,
  },
)

// The defaults mean "unchanged": the lists are null, not empty.
requestGoldens(
  ConsumerGroupHeartbeat,
  { ...defaultsOf(ConsumerGroupHeartbeat.request), groupId: 'g', memberId: 'm', memberEpoch: 7 },
  { 1: '02 "g" 02 "m" 00000007 00 00 ffffffff 00 00 00 00 00' },
)

const heartbeat = {
  throttleTimeMs: 9,
  errorCode: 0,
  errorMessage: null,
  memberId: 'm',
  memberEpoch: 7,
  heartbeatIntervalMs: 256,
}

responseGoldens(
  ConsumerGroupHeartbeat,
  { ...heartbeat, assignment: { topicPartitions } },
  { 1: `00000009 0000 00 02 "m" 00000007 00000100 01 ${topicPartitionsHex} 00 00` },
)

responseGoldens(
  ConsumerGroupHeartbeat,
  { ...heartbeat, assignment: null },
  { 0: '00000009 0000 00 02 "m" 00000007 00000100 ff 00' },
)

requestGoldens(
  ConsumerGroupDescribe,
  { groupIds: ['g'], includeAuthorizedOperations: true },
  { 0: '02 02 "g" 01 00', 1: '02 02 "g" 01 00' },
)

const described = `00000009 02 0000 00 02 "g" 07 "Stable" 00000007 00000006 08 "uniform"
  02 02 "m" 02 "i" 00 00000005 02 "c" 03 "/h" 02 02 "t" 04 "a.*"
  02 ${uuidHex} 02 "t" 02 00000001 00 00  01 00`

responseGoldens(
  ConsumerGroupDescribe,
  {
    throttleTimeMs: 9,
    groups: [
      {
        errorCode: 0,
        errorMessage: null,
        groupId: 'g',
        groupState: 'Stable',
        groupEpoch: 7,
        assignmentEpoch: 6,
        assignorName: 'uniform',
        members: [
          {
            memberId: 'm',
            instanceId: 'i',
            rackId: null,
            memberEpoch: 5,
            clientId: 'c',
            clientHost: '/h',
            subscribedTopicNames: ['t'],
            subscribedTopicRegex: 'a.*',
            assignment: {
              topicPartitions: [{ topicId: sampleUuid, topicName: 't', partitions: [1] }],
            },
            targetAssignment: { topicPartitions: [] },
            memberType: 1,
          },
        ],
        authorizedOperations: 8,
      },
    ],
  },
  { 0: `${described} 00 00000008 00 00`, 1: `${described} 01 00 00000008 00 00` },
)
