// A Vitest setup file that ends the processes and removes the directories of the fixture. Its hooks
// are the first to be registered, so they run after those of the test file.

import { afterAll, beforeEach } from 'vitest'
import { cleanUp, processScope } from '../packages/base/src/testing/fixture.ts'

beforeEach(({ task, onTestFinished }) => {
  // Among concurrent tests, it is not known which one has started a process.
  if (!task.concurrent) onTestFinished(processScope())
  // A broker's `close` can set it, and later tests and files share the process.
  onTestFinished(() => {
    process.exitCode = undefined
  })
})

afterAll(cleanUp)
