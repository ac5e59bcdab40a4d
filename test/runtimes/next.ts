// The installed package in Next.js: the standalone build, and the development server.

import assert from 'node:assert/strict'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { scopedDirectory } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'
import { freePorts } from '../integration/free-ports.ts'
import { visitConsole } from '../integration/package/console-visit.ts'
import { builtPackages, npmInstall, pnpmAdd } from '../integration/package/installed.ts'
import { consoleToken, order, Program } from './program.ts'

export interface NextSetup {
  readonly version: string
  readonly manager: 'npm' | 'pnpm'
  /** Flags of `next build` and `next dev`. */
  readonly flags: readonly string[]
  /** Added to next.config.mjs. */
  readonly config: { readonly basePath?: string; readonly trailingSlash?: boolean }
}

const next = [process.execPath, 'node_modules/next/dist/bin/next']

export async function inNext({ version, manager, flags, config }: NextSetup): Promise<void> {
  using project = scopedDirectory()
  using deployed = scopedDirectory()
  const packages = [
    (await builtPackages()).klamm,
    `next@${version}`,
    'react@19.3.1',
    'react-dom@19.3.1',
  ]
  await (manager === 'npm' ? npmInstall : pnpmAdd)(project.path, packages)
  cpSync(join(import.meta.dirname, 'next'), project.path, { recursive: true })
  const all = { output: 'standalone', serverExternalPackages: ['klamm'], ...config }
  writeFileSync(join(project.path, 'next.config.mjs'), `export default ${JSON.stringify(all)}\n`)
  await new Program(project.path, [...next, 'build', ...flags]).finish()
  // Away from the project's node_modules, as in a container image.
  cpSync(join(project.path, '.next', 'standalone'), deployed.path, {
    recursive: true,
    verbatimSymlinks: true,
  })
  const port = await freePorts(1)
  const url = `http://127.0.0.1:${port}${config.basePath ?? ''}`
  const env = { PORT: `${port}`, HOSTNAME: '127.0.0.1', NEXT_MANUAL_SIG_HANDLE: 'true' }
  await serving(new Program(deployed.path, [process.execPath, 'server.js'], env), async server => {
    await order(url)
    await visitConsole(`${url}/admin/kafka`, consoleToken)
    // Klamm works without its disk threads, but warns.
    assert.doesNotMatch(server.output, /"level":"error"|klamm error:|thread/)
    server.kill('SIGTERM')
    await server.finish()
  })
  const dev = [...next, 'dev', ...flags, '--hostname', '127.0.0.1', '--port', `${port}`]
  await serving(new Program(project.path, dev), async () => {
    assert.equal((await order(url)).version, 1)
    for (const version of [2, 3]) {
      const file = join(project.path, 'broker.js')
      const edited = readFileSync(file, 'utf8').replace(/version = \d/, `version = ${version}`)
      writeFileSync(file, edited)
      while ((await order(url)).version !== version) await nodeClock.sleep(200)
    }
  })
}

async function serving(program: Program, use: (server: Program) => Promise<void>): Promise<void> {
  await using server = program
  await server.printed(/Ready in/)
  await use(server).catch(cause => {
    throw new Error(`the server printed:\n${server.output}`, { cause })
  })
}
