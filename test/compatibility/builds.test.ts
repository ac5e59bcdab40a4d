// What releases from 0.7.0 on store in addition: the work that a faulty build has left for the next
// one, event ids, declarations of workers, and a sample of `checkDeploy`.

import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import {
  buildContents,
  claimHandlers,
  claims,
  findingsIn,
  parcelsOf,
  refunds,
  scans,
  toursWith,
  track,
  workOnRefunds,
  written,
} from './build-contents.ts'
import { startAlone } from './deploy-contents.ts'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'
import { untilCounts } from './store-contents.ts'

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json')).builds])
  .filter(([, builds]) => builds !== undefined)

async function expectEventsContinue(records: readonly string[]) {
  const [dead, behind, aside, _skipped, late, passed, rejected, nextAside] = records.map(record =>
    record.replace(/.*klamm\.event,(\w+),.*klamm\.event\.id,([^;]+);.*/, '$1 $2'),
  )
  const effects: string[] = []
  const tracking = parcelsOf('fixed').subscription('tracking')
  await using _fixed = await track('fixed', effects)
  await using queue = await tracking.open()
  await untilCounts(queue, { completed: 5, dead: 1, waiting: 1 })
  const lateOnes = [aside, nextAside, late, passed].map(each => `${each} late`)
  // Only the second event named `aside` has not run its step.
  expect(effects.splice(0).sort()).toEqual([...lateOnes, rejected, 'scan'].sort())
  await tracking.deadLetters.redrive({ all: true })
  await untilCounts(queue, { completed: 7 })
  expect(effects).toEqual([dead, behind])
  expect((await tracking.describe()).passedOver).toBeUndefined()
  await expect.poll(async () => (await tracking.describe()).skipped).toBeUndefined()
}

/** The build that handled `scan0` is forgotten, but its event is still not skipped. */
async function expectHandledNamesRemain() {
  await using _audit = await scans.subscribe('audit', { scan16: () => {} })
  for (const name of ['never', 'scan0']) await scans.publish(name, 1)
  await expect
    .poll(scans.subscription('audit').describe)
    .toMatchObject({ passedOver: { count: 1, names: [{ name: 'scan0' }] } })
}

async function expectJobsContinue() {
  const effects: string[] = []
  await using _claims = await claims.worker(claimHandlers('fixed', effects))
  await using _refunds = await workOnRefunds('fixed', effects)
  await untilCounts(claims, { completed: 1, dead: 1 })
  await untilCounts(refunds, { dead: 1 })
  expect(effects).toEqual(['release'])
  expect(await Array.fromAsync(claims.output('held'), ({ value }) => value)).toEqual([written])
  await expect(claims.waitUntilFinished('dead')).rejects.toMatchObject({
    cause: { depot: 'north' },
  })
}

describe.each(recorded)('release %s', (release, { recordedAtMs, stored, findings }) => {
  test('the next build does the work', async () => {
    const directory = join(unpack(release), 'builds', 'data')
    {
      using _time = timeFrom(recordedAtMs)
      await using broker = await startAlone(directory)
      await broker.ready()
      // `replaced` was a warning that is derived from the settings. Later releases may add fields.
      const { replaced: _, ...data } = stored
      expect(await buildContents(broker.client())).toMatchObject(data)
    }
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using _broker = await startAlone(directory)
    await expectEventsContinue(stored.events)
    await expectHandledNamesRemain()
    await expectJobsContinue()
    // The scheduler that was removed makes up for its pending tick.
    await untilCounts(toursWith(4, ['kept', 'removed']), { waiting: 2 })
  })

  test('its deploy sample gives the same findings', async () => {
    const directory = join(unpack(release), 'builds')
    using _time = timeFrom(recordedAtMs)
    for (const build of ['faulty', 'fixed'] as const)
      expect(await findingsIn(directory, build)).toEqual(findings[build])
  })
})
