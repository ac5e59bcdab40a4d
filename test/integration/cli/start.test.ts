import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { execute, spawn, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { freePorts, listen } from '../free-ports.ts'
import { bundledCommand as main } from '../package/bundled.ts'

const source = fileURLToPath(new URL('../../../packages/cli/src/main.ts', import.meta.url))

interface Run {
  readonly child: ChildProcess
  /** Resolves with everything printed once a line begins with `ready:`. */
  readonly ready: Promise<string>
  readonly ended: Promise<{
    readonly code: number | null
    readonly out: string
    readonly err: string
  }>
}

function start(...args: string[]): Run {
  return startFrom(main, args)
}

function startFrom(program: string, args: readonly string[]): Run {
  const child = spawn(process.execPath, [program, 'start', ...args])
  let out = ''
  let err = ''
  const { promise: ready, resolve } = Promise.withResolvers<string>()
  child.stdout.on('data', (chunk: Buffer) => {
    out += chunk.toString()
    if (/^ready:.*\n/m.test(out)) resolve(out)
  })
  child.stderr.on('data', (chunk: Buffer) => {
    err += chunk.toString()
  })
  const ended = new Promise<{ code: number | null; out: string; err: string }>(done => {
    child.on('close', code => done({ code, out, err }))
  })
  return { child, ready, ended }
}

test('a closed output pipe ends a command silently, like Ctrl-C', async () => {
  const child = spawn(process.execPath, [main, 'help'])
  child.stdout.destroy()
  let said = ''
  child.stderr.on('data', chunk => {
    said += chunk
  })
  const [, signal] = await once(child, 'exit')
  expect({ signal, said }).toEqual({ signal: 'SIGINT', said: '' })
})

test('three brokers print their addresses and stop on SIGTERM, from source and bundled', async () => {
  const data = temporaryDirectory()
  const port = await freePorts(3)
  for (const program of [source, main]) {
    const run = startFrom(program, ['--data', data, '--port', `${port}`, '--metrics-port', '0'])
    const out = await run.ready
    // On a busy machine a broker may log a warning while it starts.
    const lines = out.split('\n').filter(line => line !== '' && !line.startsWith('{"level":"warn"'))
    expect(lines, out).toHaveLength(6)
    const metrics = /^metrics: (http:\/\/127\.0\.0\.1:\d+\/metrics)$/.exec(lines[3] ?? '')?.[1]
    expect(await (await fetch(metrics ?? '')).text()).toContain('kafka_brokers 3\n')
    const web = new URL(/^console: (.*)$/.exec(lines[4] ?? '')?.[1] ?? '')
    const headers = { authorization: `Bearer ${web.searchParams.get('token')}` }
    const session = await fetch(new URL('api/v1/session', web), { headers })
    expect(await session.json()).toMatchObject({ needs: null, canInjectFaults: true })
    expect(lines[0]).toContain(`broker 1 in zone-a: 127.0.0.1:${port}`)
    expect(lines.at(-1)).toBe(
      `ready: bootstrap servers 127.0.0.1:${port},127.0.0.1:${port + 1},127.0.0.1:${port + 2}`,
    )
    run.child.kill('SIGTERM')
    expect(await run.ended).toMatchObject({ code: 0, err: '' })
  }
})

test('a double Ctrl-C, as under npm, still shuts down gracefully', async () => {
  const data = temporaryDirectory()
  const run = start('--data', data, '--port', `${await freePorts(3)}`)
  await run.ready
  run.child.kill('SIGINT')
  run.child.kill('SIGINT')
  expect(await run.ended).toMatchObject({ code: 0, err: '' })
  expect(existsSync(join(data, 'broker-1'))).toBe(true)
  expect(existsSync(join(data, 'broker-1', '.lock'))).toBe(false)
})

test('klamm start restarts on the same data directory after a kill', async () => {
  const data = temporaryDirectory()
  const port = await freePorts(3)
  const first = start('--data', data, '--port', `${port}`)
  await first.ready
  first.child.kill('SIGKILL')
  await first.ended
  const second = start('--data', data, '--port', `${port}`)
  expect(await second.ready).toContain(`broker 3 in zone-c: 127.0.0.1:${port + 2}`)
  second.child.kill('SIGTERM')
  expect(await second.ended).toMatchObject({ code: 0, err: '' })
})

test('a killed broker process is restarted, and a deliberate stop is not a crash', async () => {
  const port = await freePorts(4)
  const ports = ['--port', `${port}`, '--metrics-port', `${port + 3}`]
  const { child, ready, ended } = start(
    '--mode',
    'process',
    '--data',
    temporaryDirectory(),
    ...ports,
  )
  await ready
  const children = await execute('pgrep', ['-P', `${child.pid}`])
  const [broker] = children.stdout.trim().split('\n').map(Number)
  process.kill(broker ?? 0, 'SIGKILL')
  const health = async (...more: string[]) => {
    const page = `http://127.0.0.1:${port + 3}/healthz`
    const args = ['-b', `127.0.0.1:${port + 1}`, 'cluster', 'health', '--page', page, ...more]
    const { stdout } = await execute(process.execPath, [main, ...args]).catch(
      (error: { readonly stdout: string }) => error,
    )
    return JSON.parse(stdout) as { status: string; reasons: string[] }
  }
  expect(await health('--wait', '--timeout', '60')).toEqual({ status: 'healthy', reasons: [] })
  child.kill('SIGTERM')
  const { code, out } = await ended
  expect(code).toBe(0)
  expect(out.match(/the broker crashed and will be restarted/g)).toHaveLength(1)
})

test('prints a one-line error and exits with code 1 if a port is in use', async () => {
  const port = await freePorts(3)
  const server = await listen(port + 1)
  const { ended } = start('--data', temporaryDirectory(), '--port', `${port}`)
  const { code, err } = await ended
  server.close()
  expect(err).toBe(`klamm: port ${port + 1} on 127.0.0.1 is in use\n`)
  expect(code).toBe(1)
})

test('rejects a data directory that another process is using, and leaves it unchanged', async () => {
  const data = temporaryDirectory()
  const first = start('--data', data, '--port', `${await freePorts(3)}`)
  await first.ready
  const before = readdirSync(data).sort()
  const { code, err } = await start('--data', data, '--port', `${await freePorts(3)}`).ended
  expect(err).toBe(`klamm: data directory ${data} is in use by another process\n`)
  expect(code).toBe(1)
  expect(readdirSync(data).sort()).toEqual(before)
  first.child.kill('SIGINT')
  expect((await first.ended).code).toBe(0)
})

test('rejects the data directory of another cluster', async () => {
  const data = temporaryDirectory()
  const port = await freePorts(3)
  const first = start('--data', data, '--port', `${port}`)
  await first.ready
  first.child.kill('SIGTERM')
  await first.ended
  const { code, err } = await start('--data', data, '--port', `${port}`, '--zones', '2').ended
  expect(err).toBe(
    `klamm: data directory ${data} holds another cluster: 3 zones (zone-a, zone-b, zone-c) with ` +
      '1 broker each\n',
  )
  expect(code).toBe(1)
})

test('rejects a directory that contains an unrelated cluster.json', async () => {
  const data = temporaryDirectory()
  writeFileSync(join(data, 'cluster.json'), '{"name": "mine"}')
  const { code, err } = await start('--data', data, '--port', `${await freePorts(3)}`).ended
  expect(err).toContain('cluster.json that is invalid or from an unsupported version')
  expect(code).toBe(1)
})

test('exits with code 2 on an unknown option', async () => {
  const { code, err } = await start('--nonsense').ended
  expect(err).toContain("unknown option '--nonsense'")
  expect(code).toBe(2)
})

test('--no-console disables the console, and klamm console detects that SASL is required', async () => {
  const users = join(temporaryDirectory(), 'users.txt')
  writeFileSync(users, 'alice:a secret\n')
  const small = ['--zones', '1', '--mode', 'inline', '--durability', 'memory', '--port', '0']
  const out = await start(...small, '--metrics-port', '0', '--users', users, '--no-console').ready
  expect(out).not.toContain('console:')
  const brokers = /bootstrap servers (\S+)/.exec(out)?.[1] ?? ''
  const flags = ['-b', brokers, '--port', '0', '--no-token', '--read-only']
  const child = spawn(process.execPath, [main, 'console', ...flags])
  const [line] = await Promise.race([once(child.stdout, 'data'), once(child.stderr, 'data')])
  expect(`${line}`).toMatch(/^console: http:\/\/127\.0\.0\.1:\d+\/\n$/)
  const session = await fetch(`${`${line}`.slice('console: '.length, -1)}api/v1/session`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ username: 'alice', password: 'a secret' }),
  })
  expect(await session.json()).toMatchObject({ user: 'alice', isReadOnly: true })
  child.kill('SIGTERM')
  expect(await once(child, 'exit')).toEqual([0, null])
})
