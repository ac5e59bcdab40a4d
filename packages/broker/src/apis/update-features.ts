// UpdateFeatures (57, KIP-584): raises feature levels once all brokers support them. Runs on the
// active controller. v1 adds the upgrade type, and v2 returns only a top-level error.

import {
  errorCodes,
  UpdateFeatures,
  type UpdateFeaturesRequest,
  type UpdateFeaturesResponse,
} from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

const upgrade = 1

export const updateFeatures = handler({
  schema: UpdateFeatures,
  versions: [0, 2],
  runsOn: 'controller',
  async handle({ controller }: Needs, { apiVersion }, request) {
    const updates = request.featureUpdates.map(update => {
      const isUp = apiVersion === 0 ? !update.allowDowngrade : update.upgradeType === upgrade
      const direction = isUp ? 'up' : 'down'
      return { name: update.feature, level: update.maxVersionLevel, direction } as const
    })
    const { error, message } = await controller.run(active =>
      active.updateFeatures(updates, request.validateOnly),
    )
    return responseWith(request, errorCodes[error], message)
  },
  refuse: (request, errorCode) => responseWith(request, errorCode),
})

function responseWith(
  { featureUpdates }: UpdateFeaturesRequest,
  errorCode: number,
  message?: string,
): UpdateFeaturesResponse {
  const result = { errorCode, errorMessage: message ?? null }
  const results = featureUpdates.map(({ feature }) => ({ feature, ...result }))
  return { throttleTimeMs: 0, ...result, results }
}
