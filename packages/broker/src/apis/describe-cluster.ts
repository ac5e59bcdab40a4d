// DescribeCluster (60): returns the brokers and the controller id. v1 adds endpoint types
// (KIP-919), of which Klamm has only broker endpoints. v2 can include fenced brokers (KIP-1073).

import { DescribeCluster, type DescribeClusterResponse, errorCodes } from '@klamm/protocol'
import { type AutopilotStatus, autopilotRoles } from '@klamm/protocol/autopilot-status'
import type { HealthNotice } from '@klamm/protocol/cluster-health'
import {
  autopilotStatus,
  clockSkews,
  clusterResource,
  demotionReport,
  upgradeWarning,
} from '../metadata/index.ts'
import { emptyResponse, handler, type RequestContext } from '../request/handler.ts'
import { authorizedOnCluster, operationsNotRequested } from './authorized-operations.ts'
import type { BrokerServices } from './services.ts'
import { brokerView, controllerFor } from './topic-view.ts'

type Needs = Pick<BrokerServices, 'brokerId' | 'clusterId' | 'metadata' | 'quorumStatus'> &
  Partial<Pick<BrokerServices, 'notices'>>

const brokerEndpoints = 1
const controllerEndpoints = 2

export const describeCluster = handler({
  schema: DescribeCluster,
  versions: [0, 2],
  readsMetadata: true,
  handle(
    { brokerId, clusterId, metadata, quorumStatus, notices }: Needs,
    { access, listenerName },
    request,
  ) {
    const { endpointType } = request
    if (endpointType === controllerEndpoints) {
      const message = 'This is a broker endpoint; Klamm has no separate controller endpoints.'
      return refusal(errorCodes.MISMATCHED_ENDPOINT_TYPE, message)
    }
    if (endpointType !== brokerEndpoints) {
      const message = `Unsupported endpoint type ${endpointType}.`
      return refusal(errorCodes.UNSUPPORTED_ENDPOINT_TYPE, message)
    }
    const { image, controllerId } = metadata
    const brokers: DescribeClusterResponse['brokers'][number][] = []
    for (const id of image.cluster.sortedIds()) {
      const broker = image.cluster.broker(id)
      if (broker === undefined || (broker.fenced && !request.includeFencedBrokers)) continue
      const view = brokerView(broker, listenerName)
      if (view !== undefined) brokers.push({ brokerId: id, ...view, isFenced: broker.fenced })
    }
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      errorMessage: null,
      endpointType,
      clusterId,
      controllerId: controllerFor(image, controllerId, brokerId),
      brokers,
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? authorizedOnCluster(access)
        : operationsNotRequested,
      klammAutopilot: request.klammIncludeAutopilot
        ? autopilotOf(autopilotStatus(image, quorumStatus().configuration.voters), access)
        : null,
      klammNoController: metadata.noController ?? null,
      klammClockSkews: clockSkews(image),
      klammDemoted: demotionReport(image, { listenerName }),
      klammUpgradeWarning: upgradeWarning(image) ?? null,
      klammNotices: visible(notices?.() ?? [], access),
    }
  },
})

/** Decisions may name topics, so they are shown only to those who may describe the cluster. */
function autopilotOf(status: AutopilotStatus | undefined, access: RequestContext['access']) {
  if (status === undefined) return null
  const brokers = status.brokers.map(each => ({ ...each, role: autopilotRoles.indexOf(each.role) }))
  const mayRead = access.may('describe', 'cluster', clusterResource)
  return { ...status, brokers, ...(!mayRead && { blocked: [], decisions: [] }) }
}

/** Notices name certificates and peer addresses. */
function visible(
  notices: readonly HealthNotice[],
  access: RequestContext['access'],
): Required<HealthNotice>[] {
  if (notices.length === 0 || !access.may('describe', 'cluster', clusterResource)) return []
  return notices.map(each => ({ preventsRestart: false, ...each }))
}

function refusal(errorCode: number, errorMessage: string): DescribeClusterResponse {
  return { ...emptyResponse(DescribeCluster, errorCode), errorMessage }
}
