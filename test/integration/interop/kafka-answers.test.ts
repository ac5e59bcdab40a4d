// Klamm answers the scenarios of `npm run suite -- interop:diff` as the recording of Apache Kafka
// does.

import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import {
  answersOf,
  differencesOf,
  protocolScenarios,
  recordedAnswers,
} from './differential/compare.ts'
import { startOwnCluster } from './differential/own-cluster.ts'
import { Site } from './site.ts'

test('every difference from Kafka is an intended one', { timeout: 600_000 }, async () => {
  const directory = temporaryDirectory()
  await using cluster = await startOwnCluster(directory)
  await using site = new Site(cluster.bootstrapServers)
  // This scenario takes a short wait to mean that there are no records, so it depends on timing.
  const { 'share fetch sizes': _timed, ...scenarios } = protocolScenarios
  const differences = differencesOf(recordedAnswers(), await answersOf(site, scenarios))
  expect(differences.filter(({ reason }) => reason === undefined)).toEqual([])
})

test('a changed, missing or failed answer is a difference, even where another one is intended', () => {
  const label = 'Fetch v12, maxBytes=-1'
  const failed = { 'the scenario failed': 'Error' }
  const kafka = { sizes: { [label]: 'UNKNOWN_SERVER_ERROR', same: 'ok', lost: 'ok', ...failed } }
  const differences = differencesOf(kafka, { sizes: { [label]: 'ok', same: 'ok', ...failed } })
  expect(differences.map(({ what, reason }) => [what, reason])).toEqual([
    [`sizes: ${label}`, undefined],
    ['sizes: lost', undefined],
    ['sizes: the scenario failed', undefined],
  ])
})
