// One program of each kind, on one broker. `npm run bench -- simulate` runs all twelve.

import { simulate } from 'klamm/simulation'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { postgres } from './database.ts'
import { programNames, testOf } from './programs.ts'

afterAll(() => postgres.close())

test.each(programNames.filter((_, i) => i % 3 === 2))(
  '%s is found, explained and replayed, and its twin passes',
  async name => {
    const log = vi.spyOn(console, 'log').mockImplementation(() => {})
    onTestFinished(() => log.mockRestore())
    const message = `${await simulate({ brokers: 1 }, testOf(name, true)).catch(String)}`
    expect(message).toMatch(/It fails with [12] fault/)
    const [, seed, replay = ''] = /\{ seed: (\d+), replay: '(.*)' \}/.exec(message) ?? []
    const options = { brokers: 1, seed: Number(seed), replay }
    expect(await simulate(options, testOf(name, true)).catch(String)).toBe(message)
    await simulate({ brokers: 1, seeds: 2 }, testOf(name, false))
  },
  120_000,
)
