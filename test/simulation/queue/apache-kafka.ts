// Lets Klamm's brokers pass for Apache Kafka, which a client recognizes by the absence of the
// feature `klamm.version`. A queue is then a share group on ordinary topics.

import type { ApiVersionsResponse } from '@klamm/protocol'
import { apiVersions } from '../../../packages/broker/src/apis/api-versions.ts'
import { method } from '../mutations/patching.ts'

/** Affects the brokers in this thread, for all clients or for those with one id. */
export function passForApacheKafka(clientId?: string): Disposable {
  const isOther = ({ name }: { name: string }): boolean => name !== 'klamm.version'
  const undo = method(apiVersions, 'handle', original => (needs, context, request) => {
    const response = original(needs, context, request) as ApiVersionsResponse
    const isAffected = (clientId ?? context.clientId) === context.clientId
    if (!isAffected || context.listener === 'peer') return response
    return {
      ...response,
      supportedFeatures: response.supportedFeatures.filter(isOther),
      finalizedFeatures: response.finalizedFeatures.filter(isOther),
    }
  })
  return { [Symbol.dispose]: undo }
}
