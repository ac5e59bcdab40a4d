// ShareAcknowledge (79): a member of a share group accepts, releases or rejects records that it has
// acquired, or closes its share session (KIP-932). The response is sent once the result is stored.
//
// v2 adds the renewal of acquisition locks (KIP-1222).

import { errorCodes, ShareAcknowledge } from '@klamm/protocol'
import { type Handler, handler } from '../request/handler.ts'
import { leaderHint } from './leader-hints.ts'
import { byTopic, endpointsOf, refusal, type ShareNeeds, shareRequestOf } from './share-requests.ts'

export const shareAcknowledge: Handler<ShareNeeds, typeof ShareAcknowledge> = handler({
  schema: ShareAcknowledge,
  versions: [1, 2],
  async handle(needs: ShareNeeds, context, request) {
    const asked = shareRequestOf(needs, context, request)
    const result = await needs.shares.handle(asked)
    if ('error' in result) return refusal(errorCodes[result.error], result.message)
    const responses = asked.partitions.map(({ topicId, partitionIndex }, index) => {
      const { error = 'NONE', message = null, leader } = result.acknowledged[index] ?? {}
      const errors = { errorCode: errorCodes[error], errorMessage: message }
      return [topicId, { partitionIndex, ...errors, currentLeader: leaderHint(leader) }] as const
    })
    return {
      ...refusal(errorCodes.NONE),
      acquisitionLockTimeoutMs: result.lockDurationMs,
      responses: byTopic(responses),
      nodeEndpoints: endpointsOf(needs, context, result.acknowledged),
    }
  },
})
