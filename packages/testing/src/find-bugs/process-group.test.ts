import { expect, onTestFinished, test } from 'vitest'
import { startGroup } from './process-group.ts'

test.skipIf(process.platform === 'win32').each([
  ['finishes its shutdown', 'sleep 0.1; echo drained; exit', 60_000, true],
  ['is killed if it ignores SIGTERM', '', 10, false],
])('a service under a shell %s', async (_, handler, graceMs, isInTime) => {
  let output = ''
  const command = `(trap '${handler}' TERM; echo up; while :; do sleep 0.1; done); true`
  const group = startGroup(command, { env: process.env }, text => {
    output += text
  })
  onTestFinished(() => group.signal('SIGKILL'))
  await expect.poll(() => output, { timeout: 30_000 }).toContain('up')
  expect(await group.terminate(graceMs)).toBe(isInTime)
  expect(output.includes('drained')).toBe(isInTime)
})
