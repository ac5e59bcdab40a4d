// InitProducerId (22, KIP-98): gives a producer its id and epoch. A request with a transactional id
// is sent to that id's coordinator, and fences earlier producers with the same transactional id.
//
// v3 can bump the epoch of a running producer (KIP-360); v4 adds PRODUCER_FENCED (KIP-588).

import { errorCodes, InitProducerId, type InitProducerIdResponse } from '@klamm/protocol'
import { type Handler, handler } from '../request/handler.ts'
import { fencedCode } from './fenced-code.ts'
import type { BrokerServices } from './services.ts'

interface Needs extends Pick<BrokerServices, 'producerIds'> {
  readonly transactions: Pick<BrokerServices['transactions'], 'initProducerId'>
}

export const initProducerId: Handler<Needs, typeof InitProducerId> = handler({
  schema: InitProducerId,
  versions: [0, 5],
  async handle({ producerIds, transactions }: Needs, { apiVersion, signal }, request) {
    const { transactionalId, producerId, producerEpoch } = request
    if (transactionalId === '') return responseWith(errorCodes.INVALID_REQUEST)
    // Producer id and epoch must be given together (KIP-360).
    if ((producerId === -1) !== (producerEpoch === -1))
      return responseWith(errorCodes.INVALID_REQUEST)
    if (transactionalId !== null) {
      const expected = producerId === -1 ? undefined : { producerId, producerEpoch }
      const timeoutMs = request.transactionTimeoutMs
      const reply = await transactions.initProducerId(
        { transactionalId, timeoutMs, expected },
        signal,
      )
      return responseWith(
        fencedCode(reply.error, apiVersion >= 4),
        reply.producerId,
        reply.producerEpoch,
      )
    }
    // Always assign a new producer id: without a transactional id, the broker cannot verify that
    // the client owns an existing id.
    return responseWith(errorCodes.NONE, await producerIds.next(signal), 0)
  },
  refuse: (_request, errorCode) => responseWith(errorCode),
})

function responseWith(
  errorCode: number,
  producerId = -1,
  producerEpoch = -1,
): InitProducerIdResponse {
  return {
    throttleTimeMs: 0,
    errorCode,
    producerId,
    producerEpoch,
  }
}
