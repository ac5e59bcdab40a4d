import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

test('a heap that has grown is collected, and one that has not is left alone', () => {
  const program = `
    let count = 0
    globalThis.gc = () => { count += 1 }
    const { collectAfterGrowth } = await import('${new URL('collect-garbage.ts', import.meta.url)}')
    const afterTask = collectAfterGrowth()
    const counts = []
    const runTasks = () => {
      for (let i = 0; i < 128; i++) afterTask()
      counts.push(count)
    }
    runTasks()
    globalThis.kept = new Array(4_000_000).fill(0)
    runTasks()
    runTasks()
    console.log(counts.join())`
  const args = ['--input-type=module', '--eval', program]
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' }).trim()).toBe('0,1,1')
})
