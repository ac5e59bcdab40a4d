// A fake group coordinator whose methods are supplied by the test.

import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.ts'

/** Methods that are not given fail the test when they are called. */
export function fakeGroups(methods: Partial<GroupCoordinator>): GroupCoordinator {
  const unexpected = (name: string) => () => {
    throw new Error(`unexpected call of ${name}`)
  }
  return {
    partitionFor: unexpected('partitionFor'),
    appendMarker: unexpected('appendMarker'),
    joinGroup: unexpected('joinGroup'),
    syncGroup: unexpected('syncGroup'),
    heartbeat: unexpected('heartbeat'),
    leaveGroup: unexpected('leaveGroup'),
    consumerHeartbeat: unexpected('consumerHeartbeat'),
    describeConsumerGroups: unexpected('describeConsumerGroups'),
    commitOffsets: unexpected('commitOffsets'),
    fetchOffsets: unexpected('fetchOffsets'),
    deleteOffsets: unexpected('deleteOffsets'),
    describeGroups: unexpected('describeGroups'),
    listGroups: unexpected('listGroups'),
    deleteGroups: unexpected('deleteGroups'),
    ...methods,
  }
}
