// What releases from 0.8.0 on store in addition: the lease of a cluster, and a cluster that is
// limited to a release of Kafka.

import { join } from 'node:path'
import { ProvisionedCluster } from 'klamm/provision'
import { describe, expect, test } from 'vitest'
import { limitedContents, limitedSpec, withLimited } from './limited-contents.ts'
import { appendRun, leasedContents, lineageOn, startLeased } from './lineage-contents.ts'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json'))])
  .filter(([, { leased }]) => leased !== undefined)

describe.each(recorded)('release %s', (release, { leased, limited }) => {
  /** Resolves with the lineage of the cluster that starts on these disks. */
  async function continueOn(disks: string): Promise<string> {
    const directory = join(unpack(release), 'leased')
    using _time = timeFrom(leased.recordedAtMs + 60_000)
    await using service = await startLeased(directory, disks)
    expect(await leasedContents(service)).toEqual(leased.stored)
    await appendRun(service.brokers[0].client(), 'today')
    return lineageOn(directory, disks)
  }

  test("its cluster's disks still hold the lease", async () => {
    expect(await continueOn('disks')).toBe(leased.lineage)
  })

  test('empty disks take the lease with a lineage that extends the recovered one', async () => {
    expect(await continueOn('empty')).toMatch(new RegExp(`^${leased.lineage}.`))
  })

  test('its limited cluster keeps its Kafka version and the topic configs of Kafka 3', async () => {
    const home = join(unpack(release), 'limited')
    const status = await new ProvisionedCluster(home, 'lab').status()
    expect(await withLimited(home, limitedSpec(status?.spec?.config), limitedContents)).toEqual(
      limited,
    )
  })
})
