// ApiVersions (18): the APIs and versions that this broker supports. The first request of every
// modern client.
//
// v3 adds the client software name (KIP-511) and features (KIP-584); v4 allows features with
// minimum level 0 (KIP-1022); v5 adds the cluster and broker id that the client expects (KIP-1242).

import { ApiVersions, errorCodes } from '@klamm/protocol'
import { supportedFeatures } from '../metadata/index.ts'
import { buildApiVersionsResponse } from '../request/advertised-versions.ts'
import { type Handler, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<
  BrokerServices,
  'advertisedApis' | 'metadata' | 'clusterId' | 'brokerId' | 'versionLimit'
>

/** Valid client software names and versions (KIP-511). */
const softwareName = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/
/** A connection does not keep a longer name. */
const maxSoftwareLength = 200

export const apiVersions: Handler<Needs, typeof ApiVersions> = handler({
  schema: ApiVersions,
  versions: [0, 5],
  readsMetadata: true,
  handle({ advertisedApis, metadata, clusterId, brokerId, versionLimit }: Needs, context, request) {
    const { clientSoftwareName, clientSoftwareVersion } = request
    if (context.apiVersion >= 3) {
      if (!softwareName.test(clientSoftwareName) || !softwareName.test(clientSoftwareVersion)) {
        return buildApiVersionsResponse(errorCodes.INVALID_REQUEST, [])
      }
      const isShort = clientSoftwareName.length <= maxSoftwareLength
      if (context.connection !== undefined && isShort) {
        context.connection.software ??= { name: clientSoftwareName }
      }
    }
    if (context.apiVersion >= 5) {
      // The expected cluster id and node id must be given together or not at all.
      const isNamed = request.clusterId !== null
      if (isNamed !== (request.nodeId !== -1)) {
        return buildApiVersionsResponse(errorCodes.INVALID_REQUEST, [])
      }
      if (isNamed && (request.clusterId !== clusterId || request.nodeId !== brokerId)) {
        return buildApiVersionsResponse(errorCodes.REBOOTSTRAP_REQUIRED, [])
      }
    }
    const { image } = metadata
    const limit = versionLimit?.of(context.listener, context.clientId)
    const connection = request.klammUnordered && !limit ? context.connection : undefined
    connection?.stopOrdering()
    const response = {
      ...buildApiVersionsResponse(errorCodes.NONE, advertisedApis),
      supportedFeatures: supportedFeatures
        .filter(({ minLevel }) => minLevel > 0 || context.apiVersion >= 4)
        .map(({ name, minLevel, maxLevel }) => ({
          name,
          minVersion: minLevel,
          maxVersion: maxLevel,
        })),
      klammUnordered: connection !== undefined,
      finalizedFeaturesEpoch: image.position.offset,
      finalizedFeatures: [...image.features].map(([name, level]) => ({
        name,
        maxVersionLevel: level,
        minVersionLevel: level,
      })),
    }
    return limit?.applyTo(response) ?? response
  },
})
