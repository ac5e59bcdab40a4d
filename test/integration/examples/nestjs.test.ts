// Runs examples/nestjs: unmodified @nestjs/bullmq and bull-board on the brokers of its instances.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { chromiumPath, launchChromium, watchedPage } from '../console-browser/browser.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { bundledApplication } from '../package/bundled.ts'
import { linkPackages } from '../package/cached-directory.ts'

const example = join(repositoryRoot, 'examples', 'nestjs')
const compiled = join(example, '.cache')
const removeCompiled = (): void => rmSync(compiled, { recursive: true, force: true })

beforeAll(() => {
  removeCompiled()
  const tsc = join(repositoryRoot, 'node_modules', '.bin', 'tsc')
  execFileSync(tsc, ['-p', example, '--outDir', compiled])
  linkPackages(bundledApplication, compiled)
})

afterAll(removeCompiled)

interface Instance {
  readonly url: string
  /** Resolves with all that the process has printed. */
  stop(signal: NodeJS.Signals): Promise<string>
}

async function startInstance(variables: Readonly<Record<string, string>>): Promise<Instance> {
  const env = { ...process.env, PORT: '0', NO_COLOR: '1', ...variables }
  const child = spawn(process.execPath, ['main.js'], { cwd: compiled, env })
  const closed = once(child, 'close')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
  const stop = async (signal: NodeJS.Signals): Promise<string> => {
    child.kill(signal)
    await closed
    return output
  }
  onTestFinished(async () => void (await stop('SIGKILL')))
  const url = await eventually(async () => {
    if (child.exitCode !== null) throw new Error(`the example has exited: ${output}`)
    return /^bull-board: (.*)\/queues$/m.exec(output)?.[1]
  }, 'the example to listen')
  await expect.poll(async () => (await fetch(`${url}/ready`)).status).toBe(200)
  return { url, stop }
}

async function order({ url }: Instance, report: object): Promise<string> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' } }
  const response = await fetch(`${url}/reports`, { ...request, body: JSON.stringify(report) })
  if (response.status !== 202) throw new Error(await response.text())
  return ((await response.json()) as { id: string }).id
}

async function statusOf({ url }: Instance, id: string): Promise<{ state?: string }> {
  return (await (await fetch(`${url}/reports/${id}`)).json()) as { state?: string }
}

const closesInOrder = /the worker has closed.*closing the broker/s

test('bull-board shows a failed job and retries it', async ({ skip }) => {
  skip(chromiumPath === undefined, 'install chromium')
  const [instance, launched] = await Promise.all([
    startInstance({ DATA: temporaryDirectory() }),
    launchChromium(`${chromiumPath}`),
  ])
  await using browser = launched
  const id = await order(instance, { pages: 2, isFlaky: true })
  await expect.poll(() => statusOf(instance, id)).toMatchObject({ state: 'failed' })
  const { page, problems } = await watchedPage(browser, [instance.url])
  await page.goto(`${instance.url}/queues`)
  await page.getByRole('main').getByRole('link', { name: 'reports' }).first().waitFor()
  await page.goto(`${instance.url}/queues/queue/reports?status=failed`)
  await page.getByText('the printer is out of paper').first().waitFor()
  await page.getByRole('tab', { name: 'Logs' }).click()
  await page.getByText('started by process').waitFor()
  // The buttons have no names. The first one retries.
  await page.getByRole('main').getByRole('listitem').getByRole('button').first().click()
  await page.getByRole('button', { name: 'Confirm' }).click()
  await expect.poll(() => statusOf(instance, id)).toMatchObject({ state: 'completed', starts: 2 })
  await page.goto(`${instance.url}/queues/queue/reports?status=completed`)
  await page.getByText('2 pages').waitFor()
  // bull-board links to a web font. The browser resolves no name, so it does not get it.
  expect(problems.filter(each => !each.startsWith('foreign request'))).toEqual([])
})

test('three instances lose no job in a rolling restart and a kill under load', async () => {
  const first = await freePorts(3)
  const peers = [0, 1, 2].map(i => `127.0.0.1:${first + i}`)
  const starters = peers.map(address => {
    const cluster = {
      KLAMM_BROKER_JOIN: peers.join(),
      KLAMM_BROKER_EXPECT: '3',
      KLAMM_BROKER_PEERS_SECRET: 's'.repeat(32),
    }
    const variables = { ...cluster, KLAMM_BROKER_PEERS_LISTEN: address, DATA: temporaryDirectory() }
    return () => startInstance(variables)
  })
  const instances = await Promise.all(starters.map(start => start()))
  const serving = new Set(instances)

  const accepted: (readonly [id: string, pages: number])[] = []
  let isLoading = true
  onTestFinished(() => {
    isLoading = false
  })
  const load = async (): Promise<void> => {
    for (let i = 0; isLoading; i++) {
      const [instance, pages] = [[...serving][i % serving.size] as Instance, 1 + (i % 3)]
      // A request to an instance that is stopping can fail, and then nothing was promised.
      await order(instance, { pages }).then(
        id => accepted.push([id, pages]),
        () => {},
      )
      await setTimeout(100)
    }
  }
  const loads = [load(), load()]
  const moreAccepted = (): Promise<void> => {
    const before = accepted.length
    return expect.poll(() => accepted.length).toBeGreaterThan(before + 5)
  }
  for (const [i, signal] of [
    [0, 'SIGTERM'],
    [1, 'SIGTERM'],
    [2, 'SIGTERM'],
    [0, 'SIGKILL'],
  ] as const) {
    const instance = instances[i] as Instance
    await moreAccepted()
    serving.delete(instance)
    const output = await instance.stop(signal)
    if (signal === 'SIGTERM') expect(output).toMatch(closesInOrder)
    await moreAccepted()
    instances[i] = await (starters[i] as () => Promise<Instance>)()
    serving.add(instances[i])
  }
  isLoading = false
  await Promise.all(loads)
  expect(new Set(accepted.map(([id]) => id)).size).toBe(accepted.length)
  const isDone = async ([id, pages]: (typeof accepted)[number]): Promise<void> => {
    const done = { state: 'completed', result: `${pages} pages` }
    await expect.poll(() => statusOf(instances[0] as Instance, id)).toMatchObject(done)
  }
  while (accepted.length > 0) await Promise.all(accepted.splice(0, 50).map(isDone))
})
