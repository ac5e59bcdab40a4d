// Tests every version of ApiVersions through its wire encoding.

import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { apiVersions } from './api-versions.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { metadataOf } from './testing/metadata.ts'

const services = {
  advertisedApis: [{ apiKey: 3, minVersion: 0, maxVersion: 13 }],
  metadata: metadataOf([]),
  clusterId: 'our-cluster',
  brokerId: 1,
}
const software = { clientSoftwareName: 'a-client', clientSoftwareVersion: '1.2.3' }

test.each(versionsOf(apiVersions))(
  'v%i returns the supported APIs and features',
  async apiVersion => {
    const answer = await ask(apiVersions, services, { apiVersion }, software)
    expect(answer).toMatchObject({ errorCode: 0, apiKeys: services.advertisedApis })
    if (apiVersion >= 3) expect(answer.finalizedFeaturesEpoch).toBe(1)
    // Older clients reject a feature whose minimum level is 0 (KIP-1022).
    const features = answer.supportedFeatures.map(({ name }) => name)
    expect(features).toEqual(
      apiVersion >= 4
        ? [
            'klamm.version',
            'transaction.version',
            'group.version',
            'share.version',
            'metadata.version',
          ]
        : ['metadata.version'].filter(() => apiVersion === 3),
    )
  },
)

test.each([
  ['', '1'],
  ['a', ''],
  ['-a', '1'],
  ['a', '1.'],
  ['a b', '1'],
  ['a\n', '1'],
])(
  'rejects client software name %j with version %j as invalid (KIP-511)',
  async (name, version) => {
    const named = { clientSoftwareName: name, clientSoftwareVersion: version }
    const answer = await ask(apiVersions, services, { apiVersion: 4 }, named)
    expect(answer).toMatchObject({ errorCode: errorCodes.INVALID_REQUEST, apiKeys: [] })
  },
)

test.each([
  [{ clusterId: 'our-cluster', nodeId: 1 }, 'NONE'],
  [{ clusterId: null, nodeId: -1 }, 'NONE'],
  [{ clusterId: 'another', nodeId: 1 }, 'REBOOTSTRAP_REQUIRED'],
  [{ clusterId: 'our-cluster', nodeId: 2 }, 'REBOOTSTRAP_REQUIRED'],
  [{ clusterId: 'our-cluster', nodeId: -1 }, 'INVALID_REQUEST'],
  [{ clusterId: null, nodeId: 1 }, 'INVALID_REQUEST'],
] as const)('a client that expects %j receives %s (KIP-1242)', async (meant, error) => {
  const answer = await ask(apiVersions, services, { apiVersion: 5 }, { ...software, ...meant })
  expect(answer.errorCode).toBe(errorCodes[error])
})
