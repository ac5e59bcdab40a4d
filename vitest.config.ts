// Each tier (scripts/test-tiers.ts) has the projects `unit` (tests beside the code, simulations)
// and `integration` (real clients and processes). Tests run on Node's own loader, as in production.
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { computingFlags } from './scripts/computing-flags.ts'
import { readFile } from './scripts/repository.ts'
import { LongestFirst } from './scripts/test-order.ts'
import { isIntegration, type Tier, testFiles, tierOf, tiers } from './scripts/test-tiers.ts'

/**
 * For tests that only compute. They keep no state at module level, so files can share a worker and
 * the code that V8 has optimized in it.
 */
const computing = {
  // Each worker optimizes the same code again, so there is only one worker per core.
  maxWorkers: availableParallelism(),
  sequence: { groupOrder: 2 },
  testTimeout: 180_000,
  isolate: false,
  execArgv: [...computingFlags],
}

/**
 * Integration tests wait for part of their time, but most start processes or threads of their own.
 * With more workers, brokers stall for longer than their session timeout, and leaders move.
 */
const waiting = {
  maxWorkers: availableParallelism() + 1,
  sequence: { groupOrder: 1 },
  testTimeout: 300_000,
  maxConcurrency: 15,
}

const runAlone: readonly string[] = [
  // It keeps all cores busy by itself, with clients that a change of leader would fail.
  'test/integration/interop/interop.test.ts',
]

const observesProcess =
  /(?<!using \w+ = )vi\.spyOn|diagnostics_channel|memoryUsage|getActiveResources/

function needsOwnProcess(path: string): boolean {
  return observesProcess.test(readFile(path))
}

function projectsOf(tier: Tier) {
  const files = testFiles().filter(path => tierOf(path) === tier)
  const integration = files.filter(path => isIntegration(path) && !runAlone.includes(path))
  const alone = files.filter(path => runAlone.includes(path))
  return [
    // Vitest starts new workers for each project, so unit tests and simulations share one.
    { name: `${tier}:unit`, include: files.filter(path => !isIntegration(path)), ...computing },
    {
      name: `${tier}:integration`,
      include: integration.filter(path => !needsOwnProcess(path)),
      ...waiting,
      isolate: false,
    },
    { name: `${tier}:isolated`, include: integration.filter(needsOwnProcess), ...waiting },
    {
      name: `${tier}:alone`,
      include: alone,
      ...waiting,
      maxWorkers: 1,
      sequence: { groupOrder: 3 },
    },
  ].filter(({ include }) => include.length > 0)
}

export const projects = tiers.flatMap(projectsOf).map(test => ({ extends: true as const, test }))

export default defineConfig({
  test: {
    // `nodeLoader` would parse every test file a second time to support `vi.mock`.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Inherited by every process and thread that a test starts.
    env: { NODE_COMPILE_CACHE: join(import.meta.dirname, 'node_modules/.cache/compile-cache') },
    setupFiles: ['./scripts/test-imports.ts', './scripts/test-clean-up.ts'],
    sequence: { sequencer: LongestFirst },
    // Timeouts only end tests that hang: how long a test takes on a busy machine says nothing.
    expect: { poll: { timeout: 60_000 } },
    hookTimeout: 120_000,
    reporters: ['default', './scripts/summary-reporter.ts'],
    passWithNoTests: false,
    projects,
  },
})
