// Deploys with the tarball and real processes.

import { once } from 'node:events'
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { execute, spawn, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { buildTimeoutMs, installedApplication, installedCommand } from './installed.ts'
import { programs } from './workplace.ts'

const cluster = `import { startCluster } from 'klamm'
  const cluster = await startCluster({ zones: 1, mode: 'inline', dataDirectory: 'data' })
  await cluster.ready()
  console.log(cluster.bootstrapServers[0])`

test('no deploy loses an event, a scheduler or an order', { timeout: buildTimeoutMs }, async () => {
  const cwd = temporaryDirectory(await installedApplication())
  copyFileSync(join(programs, 'two-builds.mjs'), join(cwd, 'app.mjs'))
  const lines: string[] = []
  const run = async (...args: string[]) =>
    (await execute(process.execPath, args, { cwd })).stdout.trim()
  const start = (...args: string[]) => {
    const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] })
    createInterface(child.stdout).on('line', line => lines.push(line))
    return child
  }
  const count = (pattern: RegExp) => lines.filter(line => pattern.test(line)).length
  start('--input-type=module', '--eval', cluster)
  await expect.poll(() => lines).toHaveLength(1)
  const broker = lines.pop() as string
  const command = await installedCommand()
  const health = () =>
    expect.poll(() => run(command, 'cluster', 'health', '-b', broker), { interval: 2_000 })
  const script = (role: string, build: string) => run('app.mjs', role, build, broker)
  let worker: ReturnType<typeof start> | undefined
  const deploy = async (build: string) => {
    if (worker?.kill()) await once(worker, 'close')
    worker = start('app.mjs', 'worker', build, broker)
    await expect.poll(() => lines).toContain(`ready ${build}`)
  }

  await deploy('old')
  await Promise.all([script('order', 'old'), script('publish', 'old')])
  await expect
    .poll(() => [count(/^placed/), count(/charged/), count(/cleanup/) > 0])
    .toEqual([50, 1, true])

  // The publisher of a new event rolls out first.
  await script('publish', 'new')
  await health().toMatch(/passed over 50 events.*refunded/s)

  // The next worker has its handler, but reads a field that the stored charge lacks.
  await deploy('broken')
  await expect.poll(() => count(/^refunded \d+ late/)).toBe(50)
  await script('deliver', 'old')
  await health().toMatch(/1 job cannot start.*brand/s)

  // Scripts of the first build have not changed what the worker declared.
  expect(await script('settings', 'old')).toBe('5 nightly')

  await deploy('new')
  await expect.poll(() => lines).toContain('confirmed')
  expect([/^placed/, /^refunded/, /charged/, /undone/].map(count)).toEqual([50, 50, 1, 0])
})
