// AllocateProducerIds (67, KIP-730): a broker requests a block of unused producer ids from the
// active controller. Inter-broker only.

import { AllocateProducerIds, errorCodes } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const allocateProducerIds = handler({
  schema: AllocateProducerIds,
  versions: [0, 0],
  runsOn: 'controller',
  allowedCallers: 'peer',
  async handle({ controller }: Needs, _context, { brokerId, brokerEpoch }) {
    const { error, producerIdStart, producerIdCount } = await controller.run(active =>
      active.allocateProducerIds(brokerId, brokerEpoch),
    )
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes[error],
      producerIdStart,
      producerIdLen: producerIdCount,
    }
  },
})
