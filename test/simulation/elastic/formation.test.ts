// Empty instances beside a cluster that `join` does not lead to, in virtual time.

import { expect, test } from 'vitest'
import type { Fleet } from './fleet.ts'
import { foundingSeeds, simulateFounding } from './founding.ts'
import { fleetWithHiddenSurvivor } from './hidden-survivor.ts'

function waits({ instances }: Fleet): (string | undefined)[] {
  return [1, 2, 4].map(slot => instances.get(slot)?.process?.membership.waitingFor)
}

test('a member that DNS does not list keeps empty instances from forming a cluster', async () => {
  const fleet = await fleetWithHiddenSurvivor(1)
  for (let i = 0; i < 3; i++) fleet.add()
  await fleet.world.scheduler.runFor(30_000)
  expect(waits(fleet)).toEqual(Array(3).fill(expect.stringContaining('has no controller')))
})

test('an instance that has seen a cluster keeps those that have not from forming one', async () => {
  const fleet = await fleetWithHiddenSurvivor(1)
  const { scheduler } = fleet.world
  fleet.add()
  await scheduler.runFor(3_000)
  fleet.crash(3, 'process')
  await scheduler.runFor(20_000)
  for (let i = 0; i < 2; i++) fleet.add()
  await scheduler.runFor(30_000)
  expect(waits(fleet)).toEqual([
    expect.stringContaining('which no longer answers'),
    ...Array(2).fill(expect.stringContaining('has seen an existing cluster')),
  ])
})

test.each(Array.from({ length: foundingSeeds }, (_, i) => i + 1))(
  'empty instances found a cluster only with a proof or a permission, with seed %i',
  simulateFounding,
)
