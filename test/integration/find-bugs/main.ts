// Runs `findBugs` with its default settings on each service and on its corrected twin.
//
//   npm run bench -- find-bugs [FILE...] [--only bugs|twins] [--late-result-ms MS] [--verbose]

import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { BugFoundError, findBugs } from 'klamm/testing'
import { postgresPrograms } from '../outbox/postgres.ts'
import { cases, optionsOf } from './cases.ts'
import { startShop } from './shop.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: 'string' },
    'late-result-ms': { type: 'string' },
    verbose: { type: 'boolean' },
  },
})
const sides = ['bugs', 'twins'].filter(each => (values.only ?? each) === each)
assert.ok(sides.length > 0, '--only must be bugs or twins')
const log = values.verbose ? console.error : () => {}
const lateResultMs = values['late-result-ms'] ? Number(values['late-result-ms']) : undefined
const targetSeconds = 60

const programs = postgresPrograms ?? assert.fail('PostgreSQL is not installed')
await using shop = await startShop(programs, { hasRedis: true })
const times: number[] = []
for (const side of sides) {
  for (const file of positionals.length > 0 ? positionals : Object.keys(cases)) {
    const options = await optionsOf(file, shop, side === 'twins')
    const startMs = performance.now()
    const { isRight, text } = await findBugs({ ...options, lateResultMs, log }).then(
      ({ covered, notReached }) => ({
        isRight: side === 'twins',
        text: `passed ${covered.length} runs, ${notReached.length} not reached`,
      }),
      error => {
        if (!(error instanceof BugFoundError)) return { isRight: false, text: error.stack }
        log(error.message)
        const { outcome, runs, fault, recurred, repeats } = error.bug
        const text = `${outcome} in run ${runs}, ${fault}, recurred ${recurred}/${repeats}`
        return { isRight: side === 'bugs', text }
      },
    )
    const seconds = Math.round((performance.now() - startMs) / 1_000)
    if (side === 'bugs') times.push(isRight ? seconds : Number.POSITIVE_INFINITY)
    if (!isRight) process.exitCode = 1
    const what = `${side} ${file} (${cases[file]?.client})`
    console.log(`${isRight ? 'ok' : 'FAILED'} ${what}: ${seconds} s, ${text}`)
  }
}
const median = times.sort((a, b) => a - b)[times.length >> 1]
if (median !== undefined) console.log(`median until the report: ${median} s`)
if ((median ?? 0) >= targetSeconds) process.exitCode = 1
