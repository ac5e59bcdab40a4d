// Tests the disk and clock faults and the crash points that `HostFaults` injects into a process.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { compileHostFaults, HostFaults } from '../../scripts/hosts/host-faults.ts'

const directory = temporaryDirectory()
const library = compileHostFaults(directory)
const file = join(directory, 'written')

/** Runs a script with the host's faults. The script can use the variables `fs` and `file`. */
function run(host: HostFaults, program: string) {
  const variables = host.variables.map(variable => variable.split('='))
  const env = { ...process.env, ...Object.fromEntries(variables) }
  const script = `const fs = require('node:fs'); const file = ${JSON.stringify(file)}; ${program}`
  const { stdout, signal } = spawnSync(process.execPath, ['-e', script], { env, encoding: 'utf8' })
  return { stdout: stdout.trim(), signal }
}

test.skipIf(library === undefined)('injects flush failures and clock skew on request', () => {
  const host = new HostFaults(library ?? '', join(directory, 'settings'))
  const program = `
    const descriptor = fs.openSync(file, 'w')
    let flushed = 'flushed'
    try { fs.fdatasyncSync(descriptor) } catch (error) { flushed = error.code }
    console.log(flushed, Date.now())`
  const clocks = (stdout: string) => {
    const [flushed, nowMs] = stdout.split(' ')
    return { flushed, isBehind: Number(nowMs) < Date.now() - 3_600_000 }
  }
  expect(clocks(run(host, program).stdout)).toEqual({ flushed: 'flushed', isBehind: false })
  host.set({ isFlushFailing: true, clockAheadMs: -2 * 3_600_000 })
  expect(clocks(run(host, program).stdout)).toEqual({ flushed: 'EIO', isBehind: true })
})

test.skipIf(library === undefined)('kills a process at the configured file operation', () => {
  const host = new HostFaults(library ?? '', join(directory, 'settings'))
  const program = `
    const descriptor = fs.openSync(file, 'w')
    for (let i = 1; i < 4; i++) {
      fs.writeSync(descriptor, Buffer.alloc(8_192, i), 0, 8_192, 0)
      fs.fsyncSync(descriptor)
    }
    console.log('alive')`
  const page = (offset: number) => readFileSync(file)[offset]
  host.killAt({ kind: 'write', pathPart: '/another', count: 1 })
  expect(run(host, program)).toEqual({ stdout: 'alive', signal: null })
  host.killAt({ kind: 'flush', pathPart: '/written', count: 2 })
  expect(run(host, program)).toEqual({ stdout: '', signal: 'SIGKILL' })
  expect([page(0), page(8_191)]).toEqual([2, 2])
  host.killAt({ kind: 'write', pathPart: '/written', count: 2 })
  expect(run(host, program).signal).toBe('SIGKILL')
  expect([page(0), page(8_191)]).toEqual([2, 1])
})
