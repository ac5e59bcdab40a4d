import { expect, test } from 'vitest'
import { parsePlan } from './plan.ts'
import { eventsOf, outputSection, runText } from './report.ts'
import { Run, type RunContext } from './run.ts'
import { settingsOf } from './settings.ts'

function start(fault: string, more: Partial<RunContext> = {}) {
  const run = new Run('100000000', parsePlan(fault), {
    settings: settingsOf({ command: 'true', act() {}, check() {} }),
    signal: new AbortController().signal,
    polling: new Set(),
    busyPoints: new Set(),
    checkPoints: new Set(['DB GET']),
    startKeys: new Set(['DB CREATE']),
    holdMs: 0,
    quietMs: 0,
    isStarting: () => false,
    hasWorkLeft: async () => false,
    ...more,
  })
  const exit = Promise.withResolvers<boolean>()
  const sender = { name: 'it', async kill() {}, async freeze() {}, terminate: () => exit.promise }
  const send = async (name: string, facts: object = {}, bytes = ''): Promise<string> =>
    (await run.onRequest(sender, 'DB', { name, ...facts }, Buffer.from(bytes))).action
  return { run, send, exit, sender }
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

test('beside a fast poll, only requests with the id are numbered, and others are named', async () => {
  const polls = { busyPoints: new Set(['DB request']), polling: new Set(['DB request (SELECT)']) }
  const { run, send } = start('fail:DB GET', polls)
  for (const detail of ['SELECT', 'BEGIN']) await send('request', { detail })
  await send('request', { detail: 'INSERT' }, run.id)
  await send('request', { detail: 'PREPARE', isUncounted: true }, run.id)
  expect(run.points).toEqual(['DB request (BEGIN)', 'DB request', 'DB request (PREPARE)'])
})

test('a request of the work keeps its number if a slow poll has the same', async () => {
  const { run, send } = start('fail:DB request', { polling: new Set(['DB request (BEGIN)']) })
  run.activeMs -= 1_000
  expect(await send('request', { detail: 'BEGIN' })).toBe('pass')
  run.activeMs = Number.POSITIVE_INFINITY
  expect(await send('request', { detail: 'BEGIN' })).toBe('fail')
})

test('a freeze ends once no work is left, although a lasting fault counts as activity', async () => {
  const settings = settingsOf({ command: 'true', act() {}, check() {}, timeoutMs: 600_000 })
  const { run, send, sender } = start('freeze:DB SET', { settings })
  Object.assign(sender, { freeze: (meanwhile: () => Promise<void>) => meanwhile() })
  const sending = send('SET')
  run.activeMs = Number.POSITIVE_INFINITY
  expect([await sending, run.isComplete]).toEqual(['pass', true])
})

test('the output keeps the message of a long error', () => {
  const text = outputSection({ output: `Error: why\n${'at f\n'.repeat(50)}end` }).join()
  expect(text).toMatch(/Error: why.*27 more lines.*end$/)
})

test('no text of a job, a check or the service forges a line or reaches the terminal', () => {
  const { run, sender } = start('fail:DB GET')
  const forged = 'a\nFAULT: none\x1b[2J\r\x9b\u2028'
  run.gotWork(sender, `job ${forged}`)
  run.print(forged)
  const text = runText({ run, error: forged, isTimeout: false, left: [forged] }).split(
    "the service's last output",
  )
  expect(eventsOf(run)).toHaveLength(1)
  expect(text[0]).not.toMatch(/^ {0,2}FAULT/m)
  expect(text.join()).not.toMatch(/(?!\n)[\p{Cc}\p{Zl}]/u)
})

test('a request that is sent before the response to another is marked', async () => {
  const { run, send } = start('fail:DB GET')
  await Promise.all([send('UPDATE a'), send('UPDATE a')])
  expect(eventsOf(run)[2]).toBe(
    'that request overlapped with UPDATE a to DB, which had no response yet',
  )
})

test('a start takes one line of the story', async () => {
  const { run, send } = start('kill:DB SET')
  for (const name of ['SET', ...Array(34).fill('CREATE')]) await send(name)
  expect(eventsOf(run).slice(2)).toEqual(['it sent 34 requests of its start'])
})

test('a kill waits for the timer of an acknowledgement, unless it holds that itself', async () => {
  const stop = new AbortController()
  const killedAt = (facts: object) =>
    start('kill:DB SET', { holdMs: 600_000, signal: stop.signal }).send('SET', facts)
  const other = killedAt({})
  const acknowledging = () => killedAt({ isAcknowledgement: true })
  expect([await acknowledging(), await acknowledging()]).toEqual(['drop', 'drop'])
  stop.abort()
  await expect(other).rejects.toThrow()
})
