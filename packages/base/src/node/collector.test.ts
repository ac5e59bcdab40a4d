import { execFileSync, spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

test('V8 still baseline-compiles the code that runs during broker startup', () => {
  const program = `
    const { collectAfterStart } = await import('${new URL('collector.ts', import.meta.url)}')
    collectAfterStart()
    const answer = n => n + 1
    for (let n = 0; n < 100; n++) answer(n)
    process.stdout.write(String(%ActiveTierIsSparkplug(answer)))`
  // Disable batch compilation, so that V8 compiles immediately and not on another thread.
  const flags = ['--allow-natives-syntax', '--no-baseline-batch-compilation', '--input-type=module']
  expect(execFileSync(process.execPath, [...flags, '-e', program]).toString()).toBe('true')
})

test('V8 recognizes all flags, and withDefaultV8Flags() restores their defaults', () => {
  const program = `
    const { cachedDataVersionTag: hashOfFlags } = await import('node:v8')
    const collector = await import('${new URL('collector.ts', import.meta.url)}')
    const usual = hashOfFlags()
    collector.collectAfterStart()
    console.log('%j', hashOfFlags() === usual)
    collector.withDefaultV8Flags(() => console.log('%j', hashOfFlags() === usual))`
  const args = ['--input-type=module', '-e', program]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect({ stdout, stderr }).toEqual({ stdout: 'false\ntrue\n', stderr: '' })
})
