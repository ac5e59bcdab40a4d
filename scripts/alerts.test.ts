// Runs the rule tests of the alerts with promtool, from $PROMTOOL or the PATH.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const promtool = process.env.PROMTOOL ?? 'promtool'
const cwd = fileURLToPath(new URL('../docs/observability', import.meta.url))

test('the alerts fire when they should, and only then', ({ skip }) => {
  const run = spawnSync(promtool, ['test', 'rules', 'alerts.test.yaml'], { cwd, encoding: 'utf8' })
  skip(Object(run.error).code === 'ENOENT', "promtool is missing: it is in Debian's prometheus")
  expect(run.status, run.stdout + run.stderr).toBe(0)
}, 60_000)
