// InitProducerId (22, KIP-98): allocates a new producer id for an idempotent producer.
//
// v3 to v5 (KIP-360, KIP-588, KIP-890) concern transactions, which are not supported yet: a request
// with a transactional id is rejected.

import { errorCodes, InitProducerId, type InitProducerIdResponse } from '@klamm/protocol'
import { type Handler, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'producerIds'>

export const initProducerId: Handler<Needs, typeof InitProducerId> = handler({
  schema: InitProducerId,
  versions: [0, 5],
  async handle({ producerIds }: Needs, { signal }, request) {
    const { transactionalId, producerId, producerEpoch } = request
    if (transactionalId === '') return answer(errorCodes.INVALID_REQUEST)
    // Producer id and epoch must be given together (KIP-360).
    if ((producerId === -1) !== (producerEpoch === -1)) return answer(errorCodes.INVALID_REQUEST)
    if (transactionalId !== null) {
      return answer(errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    }
    // Always a new id: without a transactional id, ownership of an existing one cannot be verified.
    return answer(errorCodes.NONE, await producerIds.next(signal), 0)
  },
  refuse: (_request, errorCode) => answer(errorCode),
})

function answer(errorCode: number, producerId = -1, producerEpoch = -1): InitProducerIdResponse {
  return {
    throttleTimeMs: 0,
    errorCode,
    producerId,
    producerEpoch,
  }
}
