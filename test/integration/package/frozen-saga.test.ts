// An exact saga needs neither the names nor the source of the application's code, and changes no
// built-in object: it runs minified and with frozen intrinsics, through a restart.

import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { build } from 'rolldown'
import { expect, test } from 'vitest'
import { bundledApplication } from './bundled.ts'
import { programs, run } from './workplace.ts'

const inEachProcess = {
  paths: ['1970,true,renew after 7,invoiced'],
  openRuns: 0,
  // Any definition adds these keys, under which reloaded modules find the queues that are open.
  changed: ['globalThis', 'global'].flatMap(owner => [
    `${owner}.Symbol(klamm.definedSerdes)`,
    `${owner}.Symbol(klamm.definitions)`,
  ]),
}

// Freezing would hide an attempt to change a built-in object, so the saga also runs without it.
test.each([
  ['worker', ['--frozen-intrinsics', '--disable-warning=ExperimentalWarning']],
  ['inline', ['--frozen-intrinsics', '--disable-warning=ExperimentalWarning']],
  ['inline', []],
])('a minified saga is undone after a restart, in %s mode with %j', async (mode, flags) => {
  const directory = temporaryDirectory(bundledApplication)
  await build({
    input: join(programs, 'saga.mjs'),
    platform: 'node',
    external: /^klamm/,
    output: { file: join(directory, 'saga.mjs'), minify: true },
  })
  const start = async (phase: string): Promise<unknown> => {
    const args = [...flags, '--unhandled-rejections=strict', 'saga.mjs', mode, 'data', phase]
    const { stdout, ...rest } = await run(directory, process.execPath, ...args)
    expect(rest).toEqual({ status: 0, stderr: '' })
    return JSON.parse(stdout)
  }
  expect(await start('first')).toEqual({
    ...inEachProcess,
    effects: ['reserve', 'card', 'invoice'],
  })
  expect(await start('second')).toEqual({
    ...inEachProcess,
    effects: ['ship', 'credit', 'release 1970'],
    end: 'ERR_JOB_FAILED',
    undo: 'done',
    output: ['card declined'],
  })
})
