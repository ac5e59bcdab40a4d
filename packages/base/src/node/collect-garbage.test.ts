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

test('V8 starts marking in the background', () => {
  const program = `
    const { startCollection } = await import('${new URL('collect-garbage.ts', import.meta.url)}')
    globalThis.kept = Array.from({ length: 300_000 }, (_, i) => ({ i }))
    gc()
    const alive = setInterval(() => registry, 100)
    const registry = new FinalizationRegistry(() => clearInterval(alive))
    registry.register({})
    startCollection()
    console.log('buffers', process.memoryUsage().arrayBuffers < 2 ** 25 ? 'freed' : 'kept')`
  const flags = ['--expose-gc', '--trace-gc', '--no-memory-reducer', '--input-type=module']
  const options = { encoding: 'utf8', timeout: 20_000 } as const
  const printed = execFileSync(process.execPath, [...flags, '--eval', program], options)
  expect(printed).toContain('buffers freed')
  expect(printed.match(/Mark-Compact.*/g)?.at(-1)).toContain('since start of marking')
})
