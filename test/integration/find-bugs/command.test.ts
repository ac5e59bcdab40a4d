// `klamm test --act --check` with services that cannot be searched, and its processes.

import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { finished, type Started, startKlamm } from '../klamm-process.ts'

const search = (...args: string[]): Started =>
  startKlamm(['test', '--zones', '1', '--act', 'true', '--check', 'true', ...args])
const idle = ['--ready', 'up', '--', 'sh', '-c', 'echo up; sleep 600']

test.each([
  [['--', 'no-such-program'], /did not start: .*ENOENT/],
  [['--', 'sh', '-c', 'echo no config; exit 3'], /exited with code 3.*no config/s],
  [['--relay-port', 'DB=1', ...idle], /must be Kafka or a variable of dependencies/],
  [idle, /inconclusive: no fault was injected/],
  [
    ['--timeout-ms', '1', '--check', 'echo none for $KLAMM_RUN_ID; false', ...idle],
    /without faults must pass.*none for \d{9}/s,
  ],
])('%j fails with its reason', async (args, reason) => {
  const { code, err } = await finished(search(...args))
  expect(err).toMatch(reason)
  expect(code).not.toBe(0)
})

test.each([[[]], [['--fail-on-gaps']]])(
  'a first start that takes too long exits with 12, given %j',
  async flags => {
    const args = [...flags, '--start-timeout-ms', '100', '--', 'sleep', '600']
    const { code, err } = await finished(search(...args))
    expect(err).toMatch(/inconclusive: .*did not connect .*KAFKA_BROKERS.*--start-timeout-ms/)
    expect(code).toBe(12)
  },
)

test('the service and check keep an inherited KAFKA_BROKER, with a warning', async () => {
  const show = (who: string): string => `echo ${who} has $KAFKA_BROKER`
  const args = ['--timeout-ms', '1', '--check', `${show('check')}; false`, '--ready', 'has']
  const service = ['sh', '-c', `${show('it')}; exit 3`]
  vi.stubEnv('KAFKA_BROKER', 'own')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect((await finished(search('--', ...service))).err).toMatch(/env -u KAFKA_BROKER.*it has own/s)
  const { err } = await finished(search(...args, '--', 'sh', '-c', 'echo has; sleep 600'))
  expect(err).toContain('check has own')
})

test.each(['SIGINT', 'SIGKILL'] as const)("%s also ends the service's children", async signal => {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const script = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1')`
  const { child, code } = search('--', 'sh', '-c', '"$0" -e "$1" & wait', process.execPath, script)
  const [socket] = await once(server, 'connection')
  child.kill(signal)
  await once(socket.resume(), 'close')
  expect(await code).not.toBe(0)
})
