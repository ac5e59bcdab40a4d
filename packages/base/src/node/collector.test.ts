import { execFileSync, spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

test('what runs while a broker starts is compiled like everything else', () => {
  const program = `
    const { collectAfterStart } = await import('${new URL('collector.ts', import.meta.url)}')
    collectAfterStart()
    const answer = n => n + 1
    for (let n = 0; n < 100; n++) answer(n)
    process.stdout.write(String(%ActiveTierIsSparkplug(answer)))`
  // At once, not when another thread gets to it.
  const flags = ['--allow-natives-syntax', '--no-baseline-batch-compilation', '--input-type=module']
  expect(execFileSync(process.execPath, [...flags, '-e', program]).toString()).toBe('true')
})

test('V8 knows all of the flags, and gets back the values that it had', () => {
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
