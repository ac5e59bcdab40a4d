import { execFileSync } from 'node:child_process'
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
