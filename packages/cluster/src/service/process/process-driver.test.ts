import { EventEmitter } from 'node:events'
import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { OpenClients } from '../../clients/open-clients.ts'
import { LifecycleRunner } from '../lifecycle-runner.ts'
import type { CloseOnSignalOptions } from './close-options.ts'
import { ProcessDriver } from './process-driver.ts'

const never = (): Promise<void> => new Promise(() => {})

function fakeProcess(env = {}) {
  const clock = new TestClock()
  const advance = async (ms: number): Promise<void> => {
    for (let leftMs = ms; leftMs > 0; leftMs -= 10) {
      for (let i = 0; i < 30; i++) await undefined
      clock.advance(Math.min(10, leftMs))
    }
  }
  const steps: string[] = []
  const limits: object[] = []
  const target = Object.assign(new EventEmitter(), {
    env,
    exitCode: undefined as number | undefined,
    exit: (code?: number) => void steps.push(`exit ${code ?? target.exitCode ?? 0}`),
  })
  const step = (name: string, ms: number) => async () => {
    await clock.sleep(ms)
    steps.push(name)
  }
  const install = (options: CloseOnSignalOptions | undefined, run = step('close', 10)) => {
    const runner = new LifecycleRunner(silentLogger, {}, clock)
    const clients = new OpenClients(clock)
    let handlersMs: number | undefined
    clients.closeHandlers = async ms => {
      handlersMs = ms
    }
    runner.handle({
      announceClosing() {},
      closeClients: () => runner.send({ kind: 'clientsClosed' }),
      async release(effect) {
        await run()
        limits.push({ ...effect.limits, handlersMs })
        runner.send({ kind: 'released' })
      },
      closed() {},
    })
    const driver = new ProcessDriver(target, runner, clients, true)
    if (options !== undefined) driver.closeOnSignal(options)
    return driver
  }
  const signal = (name: string, thenMs: number) => {
    target.emit(name)
    return advance(thenMs)
  }
  return { target, steps, limits, step, install, signal, advance }
}

test.each(['SIGTERM', 'SIGINT'])('%s runs the steps in order, and then exits', async name => {
  const { steps, limits, step, install, signal } = fakeProcess()
  install({ before: step('before', 750), after: step('after', 1) })
  await signal(name, 1_000)
  expect(steps).toEqual(['before', 'close', 'after', 'exit 0'])
  expect(limits).toMatchObject([{ handlersMs: 16_800, handOverUntilMs: 21_875, leave: false }])
})

test.each([
  ['throws', () => JSON.parse('')],
  ['hangs', never],
])('the broker closes in time if `before` %s, and the exit code is 1', async (_, before) => {
  const { steps, install, signal } = fakeProcess()
  install({ before, timeoutMs: 3_000 })
  await signal('SIGTERM', 1_300)
  expect(steps).toEqual(['close', 'exit 1'])
})

test.each([
  [{}, 25_000],
  [{ pm_id: '0' }, 1_600],
  [{ pm_id: '0', kill_timeout: '9000' }, 9_000],
])('with the variables %o, the process exits after %i ms', async (env, timeoutMs) => {
  const { steps, install, signal, advance } = fakeProcess(env)
  install({ after: never })
  await signal('SIGTERM', timeoutMs - 1)
  expect(steps).toEqual(['close'])
  await advance(1)
  expect(steps).toEqual(['close', 'exit 1'])
})

test('a process with two brokers exits when both have closed', async () => {
  const { steps, step, install, signal } = fakeProcess()
  install({}, step('first', 1))
  install({}, step('second', 50))
  await signal('SIGTERM', 100)
  expect(steps).toEqual(['first', 'second', 'exit 0'])
})

test('a broker that is closed without a signal leaves no handler', () => {
  const { target, install } = fakeProcess()
  install({})[Symbol.dispose]()
  expect(target.eventNames()).toEqual([])
})

test.each([
  [() => {}, 'closeOnSignal takes an object with before, after'],
  [{ befor() {} }, 'befor is not an option of closeOnSignal; did you mean before?'],
  [{ before: Promise.resolve() }, 'before must be a function, got object'],
  [{ server: Object.assign(() => {}, { listen() {} }) }, 'got an application'],
  [{ server: [Promise.resolve()] }, 'server must be a server of Node.js'],
  [{ server: null }, 'server must be a server of Node.js'],
  [{ drainDelayMs: -1 }, 'drainDelayMs must be a number'],
  [{ timeoutMs: 0 }, 'timeoutMs must be a number greater than 0'],
])('invalid options are rejected: %o', (options, message) => {
  expect(() => fakeProcess().install(options as never)).toThrow(message)
})

test.each([
  [{}, 0],
  [undefined, 143],
])('with the options %o, other listeners and signals change nothing', async (options, code) => {
  const { target, steps, step, install, signal } = fakeProcess()
  target.once('SIGTERM', () => {})
  install(options, step('close', 2_500))
  for (const name of ['SIGTERM', 'SIGTERM', 'SIGINT']) await signal(name, 1_000)
  expect(steps).toEqual(['close', `exit ${code}`])
})
