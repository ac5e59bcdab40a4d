// A cluster must start regardless of how Node.js was invoked. The host program's flags must not
// break the cluster's threads and processes.

import { execute } from '@klamm/base/fixture'
import { expect, test } from 'vitest'

/** Prints a line in every thread that loads it. */
const preload = 'data:text/javascript,import{writeSync}from"node:fs";writeSync(1,"preloaded\\n")'

function clusterIn(mode: string): string {
  return `
    import { startCluster } from '@klamm/cluster'
    const cluster = await startCluster({ mode: '${mode}', zones: 1 })
    await cluster.ready()
    await cluster.close()
    console.log('served')`
}

function node(args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const options = { cwd: import.meta.dirname, env: { ...process.env, ...env }, timeout: 120_000 }
  return execute(process.execPath, args, options)
}

test('broker threads start under --input-type and process-wide flags, with preloads', async () => {
  const flags = ['--max-old-space-size=512', '--expose-gc', '--title=app', '--import', preload]
  const { stdout } = await node([...flags, '--input-type=module', '-e', clusterIn('worker')])
  expect(stdout).toBe('preloaded\npreloaded\nserved\n')
})

test.each(['worker', 'process'])('mode %s starts with --input-type in NODE_OPTIONS', async mode => {
  const NODE_OPTIONS = '--input-type=module --title=app --inspect=127.0.0.1:0'
  const { stdout, stderr } = await node(['-e', clusterIn(mode)], { NODE_OPTIONS })
  expect(stdout).toBe('served\n')
  expect(stderr.match(/Debugger listening/g)).toHaveLength(1)
})

test('the compaction thread starts under --input-type, with preloads', async () => {
  const program = `
    import { PooledCleaner } from '@klamm/broker'
    await using cleaner = new PooledCleaner()
    const task = { batches: new Uint8Array(), keys: new SharedArrayBuffer(1024), isNeeded: [] }
    console.log(await cleaner.clean(task))`
  const { stdout } = await node(['--import', preload, '--input-type=module', '-e', program])
  expect(stdout).toBe('preloaded\npreloaded\n[]\n')
})
