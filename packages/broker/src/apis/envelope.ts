// Envelope (58, KIP-590): a client request that another broker forwards to the active controller.
// Inter-broker only.

import { DecodeError, Envelope, errorCodes, KafkaError } from '@klamm/protocol'
import { fromEnvelope } from '../network/envelope-sender.ts'
import { CloseConnection, emptyResponse, type Handler, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'handleEnvelope'>

export const envelope: Handler<Needs, typeof Envelope> = handler({
  schema: Envelope,
  versions: [0, 0],
  allowedCallers: 'peer',
  async handle({ handleEnvelope }: Needs, context, request) {
    try {
      const sender = { ...context, listener: 'client' as const, ...fromEnvelope(request) }
      const responseData = await handleEnvelope(request.requestData, sender)
      return { responseData, errorCode: errorCodes.NONE }
    } catch (error) {
      // A malformed client request must not close the inter-broker connection.
      if (error instanceof DecodeError) return emptyResponse(Envelope, errorCodes.INVALID_REQUEST)
      if (error instanceof KafkaError) return emptyResponse(Envelope, errorCodes[error.errorName])
      if (error instanceof CloseConnection)
        return emptyResponse(Envelope, errorCodes.UNKNOWN_SERVER_ERROR)
      throw error
    }
  },
})
