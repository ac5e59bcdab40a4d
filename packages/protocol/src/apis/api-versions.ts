// ApiVersions (key 18): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  int64,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Lists the API versions that the broker supports. The first request on a connection.
 *
 * v1 adds throttleTimeMs, v2 throttles after the response is sent (KIP-219), v3 is flexible and
 * adds the client software name and version (KIP-511) and feature levels (KIP-584), v4 allows
 * features whose minimum version is 0, v5 adds the cluster and node that the client expects to
 * reach (KIP-1242).
 *
 * The response header is always version 0, and a request with an unsupported version gets a v0
 * response with UNSUPPORTED_VERSION and the supported versions (KIP-511).
 */
export const ApiVersions = apiSchema({
  name: 'ApiVersions',
  versions: [0, 5],
  request: {
    clientSoftwareName: string({ since: 3 }),
    clientSoftwareVersion: string({ since: 3 }),
    /** The id of the cluster that the client expects to reach, or null if not yet known. */
    clusterId: nullableString({ since: 5 }),
    /** The id of the node that the client expects to reach, or -1 if not yet known. */
    nodeId: int32({ since: 5, default: -1 }),
    /**
     * Klamm only: from now on, the broker may send each response on this connection as soon as it
     * is ready, so that a waiting fetch does not delay the others.
     */
    klammUnordered: bool({ since: 3, tag: 10_000 }),
  },
  response: {
    errorCode: int16(),
    apiKeys: array({
      apiKey: int16(),
      minVersion: int16(),
      maxVersion: int16(),
    }),
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32({ since: 1 }),
    /** The feature levels that this broker supports. */
    supportedFeatures: array(
      {
        name: string(),
        minVersion: int16(),
        maxVersion: int16(),
      },
      { since: 3, tag: 0 },
    ),
    /** -1 when unknown. */
    finalizedFeaturesEpoch: int64({ since: 3, tag: 1, default: -1 }),
    /** The cluster-wide finalized feature levels. */
    finalizedFeatures: array(
      {
        name: string(),
        maxVersionLevel: int16(),
        minVersionLevel: int16(),
      },
      { since: 3, tag: 2 },
    ),
    zkMigrationReady: bool({ since: 3, tag: 3 }),
    /** Klamm only: the broker has granted the request's `klammUnordered`. */
    klammUnordered: bool({ since: 3, tag: 10_000 }),
  },
})

export interface ApiVersionsResponse extends Message<typeof ApiVersions.response> {}
