// An application that exits without closing its broker.

import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { type BrokerOptions, startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { inAnHour } from '../first-deploy.ts'
import { freePorts } from '../free-ports.ts'
import { bundledApplication } from '../package/bundled.ts'

const root = temporaryDirectory()

const newDirectory = (): string => temporaryDirectory(root)
const inline = { mode: 'inline', logLevel: 'silent', env: {} } as const

/** Without the last point and the release, a successor would wait an hour and find nothing. */
const backupIn = (path: string) => {
  return { url: `file://${path}`, restoreIfEmpty: true, intervalMs: 3_600_000, leaseMs: 3_600_000 }
}

/** Adds a job, whose handler runs `ending` once standard input has ended. */
function application(options: BrokerOptions, ending: string, beforeReady = '') {
  const all = { logLevel: 'error', env: {}, dataDirectory: newDirectory(), ...options }
  const program = `
    process.on('exit', code => console.log('exit', code))
    require('klamm').startBroker(${JSON.stringify(all)}).then(async broker => {
      ${beforeReady}
      await broker.ready()
      const queue = await broker.client().queue('mail')
      await queue.add('send', 1, { jobId: 'last' })
      queue.worker(() => new Promise(() => {
        process.send('running')
        process.stdin.resume().on('end', () => { ${ending} })
      }))
    })`
  const child = spawn(process.execPath, ['-e', program], {
    cwd: bundledApplication,
    stdio: ['pipe', 'pipe', 'pipe', 'ipc'],
  })
  const outputs = [child.stdout, child.stderr].map(stream => stream && text(stream))
  const exited = once(child, 'exit')
  async function end() {
    child.stdin?.end()
    const [[code], stdout, stderr] = await Promise.all([exited, ...outputs])
    return { code, stdout, stderr }
  }
  return { running: once(child, 'message'), end }
}

test.each([
  ["throw new Error('a bug')", 1, /Error: a bug/],
  ["Promise.reject(new Error('a bug'))", 1, /Error: a bug/],
  ['process.exit(42)', 42, /^$/],
])('after %s, the next instance starts at once and has the job', async (ending, code, stderr) => {
  const backup = backupIn(newDirectory())
  const ended = await application({ backup }, ending).end()
  expect(ended).toEqual({ code, stdout: `exit ${code}\n`, stderr: expect.stringMatching(stderr) })
  await using next = await startBroker({ ...inline, dataDirectory: newDirectory(), backup })
  await next.ready()
  // It was not released, so the end of its lock counts as an interruption.
  const queue = await next.client().queue('mail')
  expect(await queue.getJobCounts()).toMatchObject({ active: 1 })
})

test('an application that exits before its broker is ready releases the lease', async () => {
  const backup = backupIn(newDirectory())
  expect((await application({ backup }, '', 'process.exit(5)').end()).code).toBe(5)
  await using next = await startBroker({ ...inline, dataDirectory: newDirectory(), backup })
  await next.ready()
})

test('an exit whose upload fails has the code 75, and says why', async () => {
  const path = newDirectory()
  const breakStore = `fs.renameSync('${path}', '${path}-away'); fs.writeFileSync('${path}', '')`
  const ended = await application({ backup: backupIn(path) }, `${breakStore}; process.exit()`).end()
  expect(ended).toMatchObject({ code: 75, stderr: expect.stringContaining('its backup may lack') })
})

test('another process of the host takes over the broker and its lease', async () => {
  const options = { dataDirectory: newDirectory(), backup: backupIn(newDirectory()) }
  const owner = application(options, 'process.exit(3)')
  await owner.running
  await using other = await startBroker({ ...inline, ...options })
  expect(await owner.end()).toMatchObject({ code: 3, stderr: '' })
  expect(await (await other.client().queue('mail')).getJob('last')).toBeDefined()
})

test('the only voter of two instances passes on its vote and its partitions', async () => {
  const port = await freePorts(2)
  const addresses = [port, port + 1].map(each => `127.0.0.1:${each}`)
  const at = (index: number) => ({ join: addresses, peers: { listen: addresses[index] } })
  const voter = application(
    { ...at(0), expect: 1, bootstrap: inAnHour() },
    "throw new Error('a bug')",
  )
  await voter.running
  await using other = await startBroker({ ...inline, ...at(1), dataDirectory: newDirectory() })
  await expect.poll(async () => (await other.health()).isReady, { timeout: 60_000 }).toBe(true)
  await voter.end()
  const queue = await other.client().queue('mail')
  await queue.add('send', 2)
  expect(await queue.getJob('last')).toBeDefined()
})
