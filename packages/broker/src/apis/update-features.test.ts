import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { TestCluster } from '../metadata/testing/test-cluster.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { servicesOf } from './testing/cluster.ts'
import { updateFeatures } from './update-features.ts'

for (const apiVersion of versionsOf(updateFeatures)) {
  test(`version ${apiVersion} of UpdateFeatures raises a level or returns an error`, async () => {
    const cluster = new TestCluster()
    const update = (feature: string, upgradeType: number, allowDowngrade: boolean) => {
      const featureUpdates = [{ feature, maxVersionLevel: 1, upgradeType, allowDowngrade }]
      return ask(updateFeatures, servicesOf(cluster), { apiVersion }, { featureUpdates })
    }
    const refused = errorCodes.INVALID_UPDATE_VERSION
    expect((await update('klamm.version', 2, true)).errorCode).toBe(refused)
    const unknown = await update('streams.version', 1, false)
    expect(unknown).toMatchObject({ errorCode: refused, errorMessage: expect.any(String) })
    if (apiVersion < 2) {
      expect(unknown.results).toMatchObject([{ feature: 'streams.version', errorCode: refused }])
    }
    expect((await update('klamm.version', 1, false)).errorCode).toBe(errorCodes.NONE)
    expect(cluster.image.features).toEqual(new Map([['klamm.version', 1]]))
  })
}
