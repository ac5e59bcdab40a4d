// `klamm test`, `klamm fault` and `klamm up --control`.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { startTestCluster } from 'klamm/testing'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { ChildCommand } from '../../../packages/cli/src/child-command.ts'
import { readFile } from '../../../scripts/repository.ts'
import { eventually } from '../eventually.ts'
import { klamm } from '../klamm-command.ts'
import { finished, klammMain, type Started, startKlamm } from '../klamm-process.ts'
import { requireBundled } from '../package/bundled.ts'

const directory = temporaryDirectory()

afterEach(() => vi.unstubAllEnvs())

function file(name: string, text: string): string {
  writeFileSync(join(directory, name), text)
  return join(directory, name)
}

/** Returns a function that waits until the output matches, and returns the first group. */
function outputOf({ child, err }: Started): (pattern: RegExp) => Promise<string> {
  let out = ''
  child.stdout.on('readable', () => {
    out += child.stdout.read() ?? ''
  })
  return pattern =>
    eventually(
      async () => pattern.exec(out)?.[1],
      () => `${pattern} in: ${out}${err()}`,
    )
}

describe('klamm test', () => {
  const small = ['test', '--zones', '1']

  test('the command finds a seeded cluster, and its arguments and exit code pass unchanged', async () => {
    const program = file(
      'program.mjs',
      `import { execFileSync } from 'node:child_process'
      import { readFileSync } from 'node:fs'
      const { KAFKA_BROKERS, KLAMM_CONTROL_URL, KLAMM_CONTROL_TOKEN } = process.env
      const response = await fetch(KLAMM_CONTROL_URL + '/v1/wait/records', {
        method: 'POST',
        headers: { authorization: 'Bearer ' + KLAMM_CONTROL_TOKEN },
        body: JSON.stringify({ topic: 'words', timeoutMs: 60000 }),
      })
      const describe = [${JSON.stringify(klammMain)}, 'topic', 'describe', 'orders', 'plain']
      console.log(JSON.stringify({
        args: process.argv.slice(2),
        input: readFileSync(0, 'utf8'),
        brokers: KAFKA_BROKERS.split(',').length,
        subjects: await (await fetch(process.env.SCHEMA_REGISTRY_URL + '/subjects')).json(),
        word: (await response.json()).records[0].value,
        partitions: JSON.parse(execFileSync(process.execPath, describe)).length,
      }))
      process.exitCode = 42`,
    )
    const seed = file('seed.json', '{ "topics": { "words": { "messages": ["hello"] } } }')
    const options = '--brokers-per-zone 2 --topic orders:3 --topic plain -c num.partitions=2'
    const args = ['$HOME; echo *', '--timeout', 'x', '--', '-b', '--help']
    const command = ['--schema-registry', '--seed', seed, '--', process.execPath, program, ...args]
    const started = startKlamm([...small, ...options.split(' '), ...command])
    const { out, code, err } = await finished(started, 'typed')
    expect([code, err]).toEqual([42, ''])
    const expected = {
      args,
      input: 'typed',
      brokers: 2,
      subjects: [],
      word: 'hello',
      partitions: 5,
    }
    expect(JSON.parse(`${out}`)).toEqual(expected)
  })

  test('a signal reaches the children of the command, which can use the cluster to the end', async () => {
    const child = file(
      'child.mjs',
      `const { KLAMM_CONTROL_URL: url, KLAMM_CONTROL_TOKEN: token } = process.env
      const alive = setTimeout(() => {}, 120000)
      process.on('SIGTERM', async () => {
        const headers = { authorization: 'Bearer ' + token }
        console.log('cleanup', (await fetch(url + '/v1/cluster', { headers })).status)
        clearTimeout(alive)
      })
      console.log('url', url)`,
    )
    // Like `go test`, the shell waits for its child but does not pass the signal on.
    const script = 'trap "trap - TERM" TERM; "$0" "$1"; kill -TERM $$'
    const started = startKlamm([...small, '--', 'sh', '-c', script, process.execPath, child])
    const printed = outputOf(started)
    const url = await printed(/^url (.*)\n/m)
    started.child.kill('SIGTERM')
    expect(await printed(/^cleanup (.*)\n/m)).toBe('200')
    expect([await started.code, started.child.signalCode]).toEqual([143, null])
    await expect(fetch(url)).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED' } })
  })

  test('after a signal during the start, the command does not run', async () => {
    using command = new ChildCommand()
    process.emit('SIGQUIT', 'SIGQUIT')
    expect(await command.run(['true'], process.env)).toBe(131)
  })

  test.each([
    ['true', 0, ''],
    ['no-such-program', 127, 'klamm: no-such-program: command not found\n'],
    ['', 127, 'klamm: : command not found\n'],
    [directory, 126, `klamm: cannot run ${directory}: permission denied\n`],
  ])('the command %s exits with %d', async (command, code, err) => {
    expect(await klamm(...small, '--', command)).toEqual({ code, err, out: '' })
  })

  test.each([
    ['true', 2, 'put -- before the command'],
    ['pytest --timeout 5 -- x', 2, 'put -- before the command'],
    ['--', 2, "missing required argument 'command'"],
    ['--brokers 1 -- true', 2, 'set the size with --zones'],
    ['--topic orders:none -- true', 2, 'must be a non-negative integer'],
    ['-c num.partition=1 -- true', 1, "did you mean 'num.partitions'?"],
    [`--seed ${file('typo.json', '{"topics":{"a":{"mesages":[]}}}')} -- true`, 1, "'messages'?"],
    [`--seed ${file('broken.json', '{')} -- true`, 1, 'broken.json: '],
  ])('klamm test %s is refused', async (line, code, message) => {
    const ended = await klamm('test', ...line.split(' '))
    expect(ended).toEqual({ code, out: '', err: expect.stringContaining(message) })
  })
})

const upOptions = '--mode inline --zones 1 --durability memory --port 0 --metrics-port 0'
const up = ['up', '--control', '--no-console', ...upOptions.split(' ')]

test('klamm up --control refuses a cluster that other hosts can reach', async () => {
  const open = ['listeners=PLAINTEXT://0.0.0.0:0', 'advertised.listeners=PLAINTEXT://localhost:9']
  const configs = open.flatMap(config => ['-c', config])
  const { code, err } = await finished(startKlamm([...up, '--allow-unauthenticated', ...configs]))
  expect([code, err]).toEqual([1, expect.stringContaining('all listeners must be on loopback')])
})

test('the package has the OpenAPI file', () => {
  const documented: unknown = JSON.parse(readFile('docs/reference/control-api.json'))
  expect(requireBundled('klamm/control-api.json')).toEqual(documented)
})

describe('klamm fault', () => {
  const fault = (line: string) => klamm('fault', ...line.split(' '))

  test('adds, lists and heals faults', async () => {
    await using cluster = await startTestCluster({ zones: 1, control: true })
    for (const [name, value] of Object.entries(cluster.control.env)) vi.stubEnv(name, value)
    const rule = { api: 'Produce', topic: 'orders', error: 'NOT_ENOUGH_REPLICAS', count: 2 }
    const flags = Object.entries(rule).map(([name, value]) => `--${name} ${value}`)
    const { id } = JSON.parse((await fault(`add answer ${flags.join(' ')}`)).out)
    await fault('add slow --delay-ms 1 --broker-id 1')
    await using producer = cluster.client().producer()
    await producer.send({ topic: 'orders', messages: [{ value: 'b' }] })
    expect(JSON.parse((await fault('ls')).out)).toMatchObject([
      { id, hits: 2, rule: { kind: 'answer', ...rule } },
      { rule: { kind: 'slow', delayMs: 1, brokerId: 1 } },
    ])
    expect((await fault('ls --format table')).out).toMatch(/answer +2 +.*topic=orders/)
    expect((await fault(`heal ${id}`)).code).toBe(0)
    expect(cluster.faults.list().map(({ rule }) => rule.kind)).toEqual(['slow'])
    expect((await fault('heal')).code).toBe(0)
    expect(cluster.faults.list()).toEqual([])

    const refused = async (line: string, code: number, message: string): Promise<void> =>
      expect(await fault(line)).toEqual({ code, out: '', err: expect.stringContaining(message) })
    await refused('heal 99', 3, 'there is no fault 99')
    await refused('heal ../reset', 2, 'must be an integer')
    await refused('add hold --api Produce --group-id g', 2, 'groupId')
    await refused('add hold --api Fetch --count many', 2, 'must be a number')
    await refused('ls --control-url nowhere', 2, 'the control URL must be such as')
    vi.stubEnv('KLAMM_CONTROL_TOKEN', 'not-the-token')
    await refused('ls', 1, 'refuses KLAMM_CONTROL_TOKEN')
    vi.stubEnv('KLAMM_CONTROL_URL', '')
    await refused('ls', 2, 'KLAMM_CONTROL_URL is not set')
  })

  test('works on klamm up --control, whose data it cannot reset', async () => {
    const started = startKlamm(up)
    const variables = await outputOf(started)(/^control: export (.*)\n/m)
    const [url, token] = variables.split(' ').map(each => each.split('=')[1])
    vi.stubEnv('KLAMM_CONTROL_URL', url)
    vi.stubEnv('KLAMM_CONTROL_TOKEN', token)
    await fault('add fillDisk')
    expect(JSON.parse((await fault('ls')).out)).toMatchObject([{ rule: { kind: 'fillDisk' } }])
    const headers = { authorization: `Bearer ${token}` }
    const reset = await fetch(`${url}/v1/reset`, { method: 'POST', headers })
    expect([reset.status, await reset.text()]).toEqual([409, expect.stringContaining('klamm test')])
    started.child.kill('SIGTERM')
    expect(await started.code).toBe(0)
    expect((await fault('ls')).err).toContain('is the cluster still running?')
  })
})
