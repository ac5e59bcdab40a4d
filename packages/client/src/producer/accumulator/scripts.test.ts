// Each file in scripts/ lists commands for the accumulator and their expected output. REWRITE=1
// replaces the expected output with the actual output.

import { readdirSync } from 'node:fs'
import { runScript } from '@klamm/base/testing'
import { test } from 'vitest'
import { accumulatorScript } from './testing/accumulator-script.ts'

const folder = new URL('./scripts/', import.meta.url)

for (const name of readdirSync(folder).sort()) {
  test(`script ${name} produces its expected output`, () => {
    runScript(new URL(name, folder), accumulatorScript())
  })
}
