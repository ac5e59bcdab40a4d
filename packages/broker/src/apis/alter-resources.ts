// Shared by AlterConfigs and IncrementalAlterConfigs: passes the supported resources to the
// controller and returns a result for every requested resource.

import { errorCodes } from '@klamm/protocol'
import { configResourceTypes } from '../metadata/config-codes.ts'
import type { ConfigResourceType, ItemResult } from '../metadata/index.ts'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

const invalidResource: ItemResult = {
  error: 'INVALID_REQUEST',
  message: 'Unsupported resource type or operation.',
}

/**
 * `changeOf` converts one requested resource to a config change for the controller, or returns
 * undefined if the resource has an unknown operation. `alter` applies the changes and returns one
 * result per change, in order.
 */
export async function alterResources<R extends Resource, Change>(
  resources: readonly R[],
  changeOf: (resource: R, type: ConfigResourceType) => Change | undefined,
  alter: (changes: readonly Change[]) => Promise<readonly ItemResult[]>,
) {
  const changes = resources.map(resource => {
    const type = configResourceTypes.get(resource.resourceType)
    return type === undefined ? undefined : changeOf(resource, type)
  })
  const results = (await alter(changes.filter(change => change !== undefined))).values()
  const responses = resources.map((resource, index) => {
    const result = changes[index] === undefined ? undefined : results.next().value
    const { error, message } = result ?? invalidResource
    return resourceResponse(resource, errorCodes[error], message)
  })
  return { throttleTimeMs: 0, responses }
}

export function refuseResources(resources: readonly Resource[], errorCode: number) {
  return { throttleTimeMs: 0, responses: resources.map(each => resourceResponse(each, errorCode)) }
}

function resourceResponse(
  { resourceType, resourceName }: Resource,
  errorCode: number,
  message?: string,
) {
  return { errorCode, errorMessage: message ?? null, resourceType, resourceName }
}
