// Tests the installed package on each supported version of Node, and on unsupported ones.

import { readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawn } from '@klamm/base/fixture'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { buildUi } from '../../../packages/console/src/server/ui-build.ts'
import { readFile } from '../../../scripts/repository.ts'
import { buildTimeoutMs, installedApplication, installedCommand } from './installed.ts'
import { applicationDirectory, hasOtherNodes, nodeOf, oldestNode, run } from './workplace.ts'

const versions = [process.versions.node, ...(hasOtherNodes ? [oldestNode] : [])]

beforeAll(async () => void (await installedApplication()), buildTimeoutMs)

test.each(versions)('on Node %s the library works and changes no global state', async version => {
  const [directory, node] = await Promise.all([applicationDirectory(), nodeOf(version)])
  const { status, stdout, stderr } = await run(directory, node, 'runtime.mjs')
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  const values = ['before', 'after']
  expect(JSON.parse(stdout)).toEqual({
    inline: values,
    worker: values,
    differing: [],
    closedInLoop: 0,
    simulated: [30, true],
    jobInThread: { isPiscinaPreloaded: false, result: [42, false], error: 'UnrecoverableError: 0' },
    changed: [],
  })
})

test.each(versions)(
  "on Node %s the README's cluster prints its output, also under --watch with a data directory",
  async version => {
    const [directory, node] = await Promise.all([applicationDirectory(), nodeOf(version)])
    const [, readme = '', printed = ''] =
      /```ts run\n(.*?)```\s+```text\n(.*?)```/s.exec(readFile('README.md')) ?? []
    const program = readme.replace('startCluster({', "startCluster({ dataDirectory: 'data',")
    expect(program).not.toBe(readme)
    writeFileSync(join(directory, 'try.mjs'), readme)
    const { status, stdout, stderr } = await run(directory, node, 'try.mjs')
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
    // Records of different partitions arrive in any order.
    const sorted = (text: string) =>
      text.replaceAll(/(^. got .*\n)+/gm, lines => lines.split(/^/m).sort().join(''))
    expect(sorted(stdout)).toBe(sorted(printed))
    writeFileSync(join(directory, 'try.mjs'), program)
    const watcher = spawn(node, ['--watch', 'try.mjs'], { cwd: directory })
    onTestFinished(() => void watcher.kill())
    let output = ''
    for (const stream of [watcher.stdout, watcher.stderr])
      stream.on('data', chunk => {
        output += chunk
      })
    await expect.poll(() => output, { timeout: 180_000 }).toMatch(/(Completed|Failed) running/)
    expect(output.split('\n')).toEqual(expect.arrayContaining(printed.split('\n')))
    expect(output).toContain('Completed running')
  },
)

test.each(['18.20.8', '20.19.0', '25.9.0'])(
  'prints a one-sentence error on the unsupported Node %s',
  async version => {
    const directory = await applicationDirectory()
    const pretend = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`
    writeFileSync(join(directory, 'old.cjs'), pretend)
    const old = (...args: string[]) => run(directory, process.execPath, '-r', './old.cjs', ...args)
    const sentence = `Klamm needs Node.js 26 or newer, but this is Node.js ${version}.\n`
    expect(await old(await installedCommand())).toEqual({ status: 1, stdout: '', stderr: sentence })
    const library = `try { require('klamm') } catch (error) { console.log(error.stack) }`
    expect((await old('-e', library)).stdout).toBe(sentence)
  },
)

test("the package serves the console's page, and has the licenses of its libraries", async () => {
  const program = `async function main(names) {
      const cluster = await require('klamm').startCluster({ mode: 'inline', zones: 1 })
      const web = require('klamm/console').createConsole({ cluster })
      const get = async name => {
        const request = new Request('http://localhost/' + name, { headers: { host: 'localhost' } })
        return [name, await (await web.fetch(request)).text()]
      }
      console.log(JSON.stringify(await Promise.all(names.map(get))))
      await web.close()
      await cluster.close()
    }
    main(process.argv.slice(1))`
  const { files } = await buildUi()
  const node = hasOtherNodes ? await nodeOf(oldestNode) : process.execPath
  const { stdout, stderr } = await run(
    await applicationDirectory(),
    node,
    '-e',
    program,
    ...files.keys(),
  )
  expect(stderr).toBe('')
  expect(new Map(JSON.parse(stdout))).toEqual(files)
  const notices = readFileSync(join(await installedCommand(), '..', 'THIRD-PARTY.txt'), 'utf8')
  for (const name of ['preact', 'uplot']) {
    expect(notices).toMatch(new RegExp(`^${name} [\\d.]+\\n\\nThe MIT License`, 'm'))
  }
})

test('with --enable-source-maps, a stack trace names the source file and line', async () => {
  const program = `try { new (require('klamm').Kafka)({}) } catch (e) { console.log(e.stack) }`
  const directory = await applicationDirectory()
  const { stdout } = await run(directory, process.execPath, '--enable-source-maps', '-e', program)
  expect(stdout).toMatch(/new Kafka \(.*\/packages\/client\/src\/kafka\.ts:\d+/)
})

test('the package has the manual at the path that --help prints', async () => {
  const command = await installedCommand()
  const { stdout } = await run(await applicationDirectory(), process.execPath, command, '--help')
  const [, manual = ''] = /^Manual: (.+)$/m.exec(stdout) ?? []
  expect(realpathSync(manual)).toBe(realpathSync(join(command, '../docs/README.md')))
  expect(readFileSync(manual, 'utf8')).toMatch(/^# The Klamm manual/)
  expect(readFileSync(join(command, '../README.md'), 'utf8')).toMatch(/^# Klamm/)
})
