// Test projects: `unit` beside the code, `integration` (real clients and processes), `simulation`
// (the whole cluster by seed, a disk after power cuts). Tests run on Node's own loader, as in
// production.
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    experimental: { viteModuleRunner: false },
    reporters: ['default', './scripts/summary-reporter.ts'],
    passWithNoTests: false,
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          include: [
            '{packages/*,bench}/src/**/*.test.ts',
            'scripts/*.test.ts',
            'test/{chaos,history}/*.test.ts',
          ],
          // Half of the time would go into loading the same modules again for every file. Unit
          // tests keep no state between files: there is none at module level.
          isolate: false,
          // How long a test takes on a busy machine says nothing about it.
          testTimeout: 60_000,
        },
      },
      {
        extends: true,
        test: {
          name: 'simulation',
          include: ['test/{simulation,power-cuts,fuzz,authorization}/**/*.test.ts'],
          testTimeout: 300_000,
        },
      },
      {
        extends: true,
        test: {
          name: 'integration',
          include: ['test/{integration,compatibility}/**/*.test.ts'],
          testTimeout: 180_000,
          hookTimeout: 120_000,
          fileParallelism: false,
          maxConcurrency: 15,
        },
      },
    ],
  },
})
