// A worker whose database is an array, and the check that a failure replays (invariant TST-6).

import assert from 'node:assert/strict'
import { defineQueue, typed } from 'klamm/queue'
import { type Simulation, simulate } from 'klamm/simulation'

export const billing = defineQueue('billing', { jobs: { charge: { data: typed<number>() } } })

/** Resolves with the orders in the order of their charges. */
export async function shop(world: Simulation, heals = true): Promise<number[]> {
  const charged: number[] = []
  for (const name of ['a', 'b']) {
    world.program(name, async ({ real }) => {
      await billing.worker({ charge: ({ data }) => real(async () => void charged.push(data)) })
    })
  }
  for (const order of [1, 2, 3, 4]) await billing.add('charge', order)
  if (heals) await world.heal()
  await world.until(() => new Set(charged).size === 4)
  return charged
}

/** Only a seed after the first may fail, so its faults depend on the earlier runs. */
export function lateFailure(firstSeed: number): (world: Simulation) => Promise<void> {
  return async world =>
    assert.ok((await shop(world)).length === 4 || world.seed === firstSeed, 'twice')
}

export async function replayLineProblem(firstSeed: number): Promise<Error | undefined> {
  const found = `${await simulate({ brokers: 1, firstSeed }, lateFailure(firstSeed)).catch(String)}`
  const [, seed, replay = ''] = /\{ seed: (\d+), replay: '(.*)' \}/.exec(found) ?? []
  const options = { brokers: 1, seed: Number(seed), replay }
  const again = await simulate(options, lateFailure(firstSeed)).catch(String)
  return again === found ? undefined : new Error(`TST-6: "${found}" was replayed as "${again}"`)
}
