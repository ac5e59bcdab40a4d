// RecoverQuorum (10006, Klamm only): an operator's client reads what a recovery from this broker
// would lose, and then confirms it. It needs no controller.

import { addressText } from '@klamm/base/env'
import { errorCodes, RecoverQuorum, type RecoverQuorumResponse } from '@klamm/protocol'
import { peerListener } from '../config/listeners.ts'
import { isCompleteOn } from '../disaster/core/survivor.ts'
import type { LivePlan } from '../disaster/live-recovery.ts'
import { emptyResponse, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import { endpointFor } from './topic-view.ts'

type Needs = Pick<
  BrokerServices,
  'brokerId' | 'clusterId' | 'hasCaughtUp' | 'metadata' | 'recovery'
>

export const recoverQuorum = handler({
  schema: RecoverQuorum,
  versions: [0, 0],
  async handle(
    { brokerId, clusterId, hasCaughtUp, metadata, recovery }: Needs,
    { principal, listenerName, signal },
    { confirmedPlanId },
  ) {
    const plan = await (confirmedPlanId === null
      ? recovery.plan(signal)
      : recovery.confirm(confirmedPlanId, `${principal.type}:${principal.name}`, signal))
    const { failure = null, ...status } = recovery.status
    const { controllerId, image } = metadata
    return {
      ...withoutPlan(errorCodes.NONE),
      ...status,
      clusterId,
      brokerId,
      failure,
      isServing: controllerId !== -1 && hasCaughtUp() && image.cluster.isUnfenced(brokerId),
      ...(typeof plan === 'string' ? { obstacle: plan } : fieldsOf(plan, listenerName)),
    }
  },
  refuse: (_request, errorCode) => withoutPlan(errorCode),
})

function withoutPlan(errorCode: number): RecoverQuorumResponse {
  const unknown = { brokerId: -1, metadataEpoch: -1, metadataOffset: -1 }
  return { ...emptyResponse(RecoverQuorum, errorCode), ...unknown }
}

function fieldsOf(
  { image, peers, backup, lastContactMs = -1, ...plan }: LivePlan,
  listenerName: string | undefined,
): Partial<RecoverQuorumResponse> {
  const partitions = [...image.topics.values()].flatMap(topic => topic.partitions)
  const brokers = [peers.self, ...peers.others].map(
    ({ brokerId, address, isVoter, problem = null }) => {
      const broker = image.cluster.broker(brokerId)
      // A broker that has restarted without a quorum could not register its new peer address.
      const endpoint =
        listenerName === peerListener ? address : broker && endpointFor(broker, listenerName)
      const { host = '', port = 0 } = endpoint ?? {}
      return {
        brokerId,
        host,
        port,
        peerAddress: address ? addressText(address) : null,
        isVoter,
        completeCount: partitions.filter(each => isCompleteOn(each, brokerId)).length,
        problem,
      }
    },
  )
  return {
    ...plan,
    lastContactMs,
    backupState: backup.state,
    backupPointMs: backup.pointMs ?? -1,
    metadataEpoch: image.position.epoch,
    metadataOffset: image.position.offset,
    brokers,
  }
}
