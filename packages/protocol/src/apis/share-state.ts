// ShareState (key 10010, Klamm's own): requests and responses in every version.

import { apiSchema, array, int8, int16, int32, int64, string, uuid } from '../schema.ts'
import { sharePartitionFields } from '../share-records.ts'

const partition = { topicId: uuid(), partition: int32(), ...sharePartitionFields }

/**
 * A broker sends this request to a share coordinator to read or change the stored state of one
 * share group. Klamm uses this single API where Kafka uses five, with the API keys 83 to 87. See
 * docs/internals/design/share-groups.md#stored-state.
 */
export const ShareState = apiSchema({
  name: 'ShareState',
  versions: [0, 0],
  request: {
    groupId: string(),
    /** 0: describe; 1: initialize; 2: load; 3: write; 4: reset; 5: delete. */
    action: int8(),
    /**
     * Protects the reset and delete actions against concurrent changes. The sender passes the state
     * epoch from an earlier describe action. If the coordinator has since issued a later epoch for
     * the group, the action fails with FENCED_STATE_EPOCH.
     */
    epoch: int64(),
    partitions: array(partition),
  },
  response: {
    errorCode: int16(),
    /**
     * The last state epoch that the coordinator has issued. Each time a partition's state is
     * loaded, the coordinator issues a new state epoch, and from then on rejects writes to that
     * partition that carry an earlier one.
     */
    epoch: int64(),
    partitions: array({ ...partition, errorCode: int16() }),
  },
})
