// The shortest run of `npm run suite -- chaos:queue`: the only broker and one worker are each
// killed once.

import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { startProcess } from '../klamm-process.ts'

const main = fileURLToPath(new URL('../../chaos/queue/main.ts', import.meta.url))

test('a queue loses no job when its broker and a worker are killed under load', async () => {
  const args = '--scenario kills --client klamm --brokers 1 --rounds 1'.split(' ')
  const { child, code, err } = startProcess(process.execPath, [main, ...args])
  const out = await text(child.stdout)
  expect([await code, out], err()).toEqual([
    0,
    expect.stringMatching(/ok, none of \d+ jobs was lost/),
  ])
})
