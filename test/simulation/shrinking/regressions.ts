// Scenarios that once failed, minimized by --shrink and saved in test/regressions. `what` describes
// the failure in one sentence, which is used as the test name.

import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Scenario } from '../scenario.ts'

export interface Regression {
  readonly what: string
  readonly scenario: Scenario
}

const directory = new URL('../../regressions/', import.meta.url)

export function regressionPath(name: string): string {
  return fileURLToPath(new URL(`${name}.json`, directory))
}

export function readRegression(name: string): Regression {
  return JSON.parse(readFileSync(regressionPath(name), 'utf8'))
}

export function regressionNames(): string[] {
  return readdirSync(directory).map(name => name.replace('.json', ''))
}
