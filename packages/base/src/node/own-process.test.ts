import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

test('V8 recognizes all flags, and withDefaultV8Flags() restores their defaults', () => {
  const program = `
    const { cachedDataVersionTag: hashOfFlags } = await import('node:v8')
    const own = await import('${new URL('own-process.ts', import.meta.url)}')
    const usual = hashOfFlags()
    own.configureOwnProcess()
    own.limitYoungGeneration(0)
    console.log('%j', hashOfFlags() === usual)
    own.withDefaultV8Flags(() => console.log('%j', hashOfFlags() === usual))`
  const args = ['--input-type=module', '-e', program]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect({ stdout, stderr }).toEqual({ stdout: 'false\ntrue\n', stderr: '' })
})
