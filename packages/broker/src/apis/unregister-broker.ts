// UnregisterBroker (64, KIP-631): removes a decommissioned broker from the cluster. The cluster
// then treats the broker's replicas as lost. If the broker is still running, it will register
// again. The request is rejected if the broker is still active and is the only eligible leader of
// a partition.

import { errorCodes, UnregisterBroker } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const unregisterBroker = handler({
  schema: UnregisterBroker,
  versions: [0, 0],
  runsOn: 'controller',
  isIdempotent: false,
  async handle({ controller }: Needs, _context, { brokerId }) {
    const { error, message } = await controller.run(active => active.unregisterBroker(brokerId))
    return { throttleTimeMs: 0, errorCode: errorCodes[error], errorMessage: message ?? null }
  },
})
