import { expect, test } from 'vitest'
import { type Part, runParts } from './runner.ts'

function part(name: string, code: string): Part {
  return { name, args: ['-e', code] }
}

async function run(
  parts: readonly Part[],
  signal = new AbortController().signal,
  hangMs = 600_000,
) {
  const lines: string[] = []
  const counts = await runParts(parts, { jobs: 2, hangMs, signal, print: text => lines.push(text) })
  return { counts, printed: lines.join('\n') }
}

test('the counts of the parts add up, and only a failed part shows its output', async () => {
  const { counts, printed } = await run([
    part('counted', "console.log('quiet\\n3 passed, 0 failed, 2 skipped')"),
    part('uncounted', ''),
    part('broken', "console.error('the' + ' reason'); process.exit(1)"),
    { ...part('impossible', 'process.exit(1)'), obstacle: 'no history' },
  ])
  expect(counts).toEqual({ passed: 4, failed: 1, skipped: 3 })
  expect(printed).toContain('the reason')
  expect(printed).not.toContain('quiet')
  expect(printed).toMatch(/impossible +SKIPPED: no history/)
  expect(printed).toMatch(/\d s {2}uncounted +1 passed, 0 failed/)
})

test('a part that runs alone ends before the others start, and shows its output', async () => {
  const code = "setTimeout(() => console.log('SKIPPED: a\\n3 passed, 1 failed, 2 skipped'), 200)"
  const { counts, printed } = await run([
    part('other', ''),
    { ...part('alone', code), runsAlone: true },
  ])
  expect(counts).toEqual({ passed: 4, failed: 1, skipped: 2 })
  expect(printed).toMatch(/^SKIPPED: a\n.*s {2}alone .*s {2}other /s)
})

test('a part that ends badly fails, whatever it has counted', async () => {
  const { counts } = await run([part('a', "console.log('3 passed, 0 failed'); process.exit(1)")])
  expect(counts).toEqual({ passed: 3, failed: 1, skipped: 0 })
})

test('a process that a part leaves behind does not hold up the run', async () => {
  const leaves = `require('child_process').spawn('sleep', ['999'], { stdio: 'inherit' }).unref()`
  expect((await run([part('a', leaves)])).counts.passed).toBe(1)
})

test('an interrupt ends the running parts, and no part counts as passed', async () => {
  const interrupt = new AbortController()
  const endless = part('endless', 'setInterval(() => {}, 1000)')
  const running = run([endless, endless, part('waiting', '')], interrupt.signal)
  interrupt.abort()
  expect((await running).counts).toEqual({ passed: 0, failed: 3, skipped: 0 })
})

test('a part that hangs is killed even if it keeps logging, and the next one starts', async () => {
  const endless = "setInterval(() => console.log('1 passed, 0 failed'), 5)"
  const parts = [{ ...part('first', endless), runsAlone: true }, part('next', endless)]
  const { counts, printed } = await run(parts, undefined, 300)
  expect(counts.failed).toBe(2)
  expect(printed).toMatch(/first is killed.*next is killed/s)
})

test('the failures are listed again at the end', async () => {
  const code = "console.log('FAILED: a.test.ts > b: c\\n0 passed, 1 failed')"
  const { printed } = await run([
    { ...part('files', code), runsAlone: true },
    part('broken', "console.error('why'); process.exit(1)"),
  ])
  expect(printed).toMatch(/\nFAILED: a.test.ts > b: c\nFAILED: broken: …why $/)
})
