// A cluster without a data directory leaves nothing in the temporary directory, regardless of how
// its program exits.

import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { bundledApplication } from '../package/bundled.ts'

const TMPDIR = temporaryDirectory()

function leftOver(): string[] {
  return readdirSync(TMPDIR).filter(name => !name.startsWith('klamm-code-'))
}

function start(spec: object, end: string) {
  const program = `
    import { startCluster } from 'klamm'
    const cluster = await startCluster(${JSON.stringify(spec)})
    await cluster.ready()
    ${end}`
  const options = { cwd: bundledApplication, env: { ...process.env, TMPDIR } }
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], options)
  return child
}

/**
 * Runs the program and returns its output. Broker processes share the program's output pipes, so
 * this waits until the last of them has exited.
 */
async function run(spec: object, end: string): Promise<string> {
  const { stdout, stderr } = start(spec, end)
  return (await Promise.all([text(stdout), text(stderr)])).join('')
}

test('the next start removes the data of a killed cluster, not of a running one', async () => {
  const child = start({ mode: 'worker', zones: 1 }, `console.log('ready')`)
  await once(child.stdout, 'data')
  await run({ mode: 'inline', zones: 1 }, 'await cluster.close()')
  expect(leftOver()).toHaveLength(1)
  child.kill('SIGKILL')
  await once(child, 'close')
  await run({ mode: 'inline', zones: 1 }, 'await cluster.close()')
  expect(leftOver()).toEqual([])
})

test.each([
  ['worker', 1, 'process.exit()', /^$/],
  ['worker', 1, `throw new Error('a bug')`, /a bug/],
  ['process', 2, `process.kill(process.pid, 'SIGKILL')`, /^/],
  ['process', 1, 'cluster.pause(1); process.exit()', /^$/],
])(
  'in mode %s, %i broker(s) leave no temporary files after %s',
  async (mode, zones, end, output) => {
    expect(await run({ mode, zones }, end)).toMatch(output)
    expect(leftOver()).toEqual([])
  },
)
