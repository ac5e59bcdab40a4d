// A thread is not terminated inside a section, whichever of its ancestors ends it.

import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryDirectory } from '../testing/fixture.ts'

/** The main thread starts a thread, which starts the one that runs sections without a pause. */
const program = (end: string): string => `
  import { appendFileSync } from 'node:fs'
  import { parentPort, workerData } from 'node:worker_threads'
  import { SafeWorker, uninterrupted } from '${new URL('./safe-worker.ts', import.meta.url)}'
  const depth = workerData ?? 0
  if (depth < 2) {
    const worker = new SafeWorker(new URL(import.meta.url), { workerData: depth + 1 })
    worker.once('message', () => (depth === 0 ? ${end} : parentPort.postMessage('inside')))
  } else for (;;) {
    const section = uninterrupted()
    appendFileSync('sections', '(')
    parentPort.postMessage('inside')
    for (const end = Date.now() + 100; Date.now() < end; );
    appendFileSync('sections', ')')
    section[Symbol.dispose]()
  }`

test.each(['worker.terminate()', 'process.exit()'])('%s waits for the end of a section', end => {
  const cwd = temporaryDirectory()
  writeFileSync(join(cwd, 'program.mjs'), program(end))
  execFileSync(process.execPath, ['program.mjs'], { cwd })
  expect(readFileSync(join(cwd, 'sections'), 'utf8')).toMatch(/^(\(\))+$/)
})
