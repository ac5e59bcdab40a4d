// Golden bytes of ShareAcknowledge, with and without Klamm's tagged fields, and of ShareFetch.

import { requestGoldens, responseGoldens, sampleUuid, uuidHex } from '../testing/golden.ts'
import { type AcknowledgementBatch, ShareAcknowledge, ShareFetch } from './share-fetch.ts'

const batch = {
  firstOffset: 3,
  lastOffset: 4,
  acknowledgeTypes: [2],
  klammError: null,
  klammNotAttempted: false,
  klammNeedsDeadLetter: false,
}
const acknowledge = (acknowledgement: AcknowledgementBatch) => ({
  groupId: 'g',
  memberId: 'm',
  shareSessionEpoch: 7,
  isRenewAck: false,
  topics: [
    {
      topicId: sampleUuid,
      partitions: [{ partitionIndex: 1, acknowledgementBatches: [acknowledgement] }],
    },
  ],
})
const batchHex = `02 ${uuidHex} 02 00000001 02 0000000000000003 0000000000000004 02 02`

requestGoldens(ShareAcknowledge, acknowledge(batch), {
  1: `02 "g" 02 "m" 00000007 ${batchHex} 00 00 00 00`,
  2: `02 "g" 02 "m" 00000007 00 ${batchHex} 00 00 00 00`,
})

requestGoldens(
  ShareAcknowledge,
  acknowledge({ ...batch, klammError: 'e', klammNotAttempted: true }),
  {
    2: `02 "g" 02 "m" 00000007 00 ${batchHex} 02 904e 02 02 "e" 914e 01 01 00 00 00`,
  },
)

responseGoldens(
  ShareFetch,
  {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    acquisitionLockTimeoutMs: 256,
    responses: [
      {
        topicId: sampleUuid,
        partitions: [
          {
            partitionIndex: 1,
            errorCode: 0,
            errorMessage: null,
            acknowledgeErrorCode: 121,
            acknowledgeErrorMessage: null,
            currentLeader: { leaderId: -1, leaderEpoch: -1 },
            records: [],
            acquiredRecords: [
              { firstOffset: 3, lastOffset: 4, deliveryCount: 2, klammSuspicion: 0 },
            ],
          },
        ],
      },
    ],
    nodeEndpoints: [],
  },
  {
    2: `00000000 0000 00 00000100 02 ${uuidHex} 02 00000001 0000 00 0079 00 ffffffff ffffffff 00
      01 02 0000000000000003 0000000000000004 0002 00 00 00 01 00`,
  },
)
