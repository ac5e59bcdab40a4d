// BrokerRegistration (62, KIP-631): a starting broker requests its broker epoch from the active
// controller. Inter-broker only. v2 adds the log directories; v3 adds the broker epoch at the last
// clean shutdown (KIP-966).

import { BrokerRegistration, type BrokerRegistrationRequest, errorCodes } from '@klamm/protocol'
import type { RegisterBrokerRequest } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller' | 'log'>

export const brokerRegistration = handler({
  schema: BrokerRegistration,
  versions: [0, 4],
  runsOn: 'controller',
  allowedCallers: 'peer',
  async handle({ controller, log }: Needs, _context, request) {
    const registration = registrationOf(request)
    const { error, message, brokerEpoch } = await controller.run((active, { nextOffset, nowMs }) =>
      active.registerBroker(registration, nextOffset, nowMs),
    )
    // The response has no message. A duplicate is retried until the earlier session has expired.
    if (error !== 'NONE' && error !== 'DUPLICATE_BROKER_REGISTRATION') {
      const addresses = request.listeners.map(({ host, port }) => `${host}:${port}`)
      log.warn('rejected the registration of a broker', {
        brokerId: request.brokerId,
        addresses,
        reason: message,
      })
    }
    return { throttleTimeMs: 0, errorCode: errorCodes[error], brokerEpoch }
  },
})

function registrationOf(request: BrokerRegistrationRequest): RegisterBrokerRequest {
  return {
    brokerId: request.brokerId,
    clusterId: request.clusterId,
    incarnationId: request.incarnationId,
    endpoints: request.listeners.map(({ name, ...address }) => ({ listener: name, ...address })),
    features: request.features.map(({ name, minSupportedVersion, maxSupportedVersion }) => ({
      name,
      minLevel: minSupportedVersion,
      maxLevel: maxSupportedVersion,
    })),
    zone: request.rack ?? undefined,
    logDirs: request.logDirs,
    previousBrokerEpoch: request.previousBrokerEpoch,
  }
}
