import { expect, test } from 'vitest'
import { parsePlan } from './plan.ts'
import { eventsOf, outputSection } from './report.ts'
import { Run } from './run.ts'
import { settingsOf } from './settings.ts'

function start(fault: string) {
  const run = new Run('100000000', parsePlan(fault), {
    settings: settingsOf({ command: 'true', act() {}, check() {} }),
    signal: new AbortController().signal,
    polling: new Set(),
    checkPoints: new Set(['DB GET']),
    holdMs: 0,
    quietMs: 0,
    hasWorkLeft: async () => false,
  })
  const exit = Promise.withResolvers<boolean>()
  const sender = { name: 'it', async kill() {}, async freeze() {}, terminate: () => exit.promise }
  const send = async (name: string): Promise<string> =>
    (await run.onRequest(sender, 'DB', { name }, Buffer.alloc(0))).action
  return { run, send, exit }
}

test('after SIGTERM the request arrives, and the fault lasts until the process exits', async () => {
  const { run, send, exit } = start('term:DB SET')
  expect([await send('SET'), run.injecting]).toEqual(['pass', 1])
  exit.resolve(true)
  await expect.poll(() => run.injecting).toBe(0)
  expect(eventsOf(run).join()).toMatch(/sent SET.*SIGTERM.*it exited/)
})

test('the requests that check causes are not work, and get no faults', async () => {
  const { run, send } = start('fail:DB GET')
  run.isChecking = true
  expect([await send('GET'), await send('SET')]).toEqual(['pass', 'pass'])
  expect(eventsOf(run)).toEqual(['it sent SET to DB'])
  run.isChecking = false
  expect(await send('GET')).toBe('fail')
})

test('the output keeps the message of a long error', () => {
  const text = outputSection({ output: `Error: why\n${'at f\n'.repeat(50)}end` }).join()
  expect(text).toMatch(/Error: why.*27 more lines.*end$/)
})
