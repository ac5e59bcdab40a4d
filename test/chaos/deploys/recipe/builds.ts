// Installs each form of the recipe with the tarball, and builds it for production.

import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { repositoryRoot } from '../../../../scripts/repository.ts'
import { builtPackages, pnpmCommand } from '../../../integration/package/installed.ts'
import { Program } from '../../../runtimes/program.ts'
import {
  fastifyFiles,
  gatewayFiles,
  nestFiles,
  nextFiles,
  plainFiles,
  sharedPackage,
  svelteFiles,
} from './application.ts'
import { blockIn, type Files, filesIn, frameworksPage, guide, variablesIn } from './manual.ts'

export interface Build {
  readonly cwd: string
  /** The arguments of `node`. */
  readonly args: readonly string[]
  readonly variables?: NodeJS.Dict<string>
  /** The path below which the probes are, if not the root. */
  readonly probes?: string
  /** For a program without routes: the arguments of the API that adds its jobs. */
  readonly apiArgs?: readonly string[]
}

/** Gets a directory that does not exist yet. */
export type Builder = (cwd: string) => Promise<Build>

export const builders: Readonly<Record<string, Builder>> = {
  'node-http': buildPlain,
  worker: async cwd => ({ ...(await buildPlain(cwd)), args: ['worker.js'], apiArgs: ['main.js'] }),
  async express(cwd) {
    await install(
      cwd,
      { ...plainFiles, ...filesIn(frameworksPage, 'Express') },
      { express: '5.3.0' },
    )
    return { cwd, args: ['main.js'] }
  },
  async fastify(cwd) {
    const files = { ...fastifyFiles, ...filesIn(frameworksPage, 'Fastify') }
    await install(cwd, files, { fastify: '5.12.10' })
    return { cwd, args: ['main.js'] }
  },
  nestjs: buildNest,
  nextjs: cwd => buildNext(cwd, 'standalone'),
  'nextjs-start': cwd => buildNext(cwd, 'start'),
  sveltekit: cwd => buildSvelteKit(cwd, 'external'),
  'sveltekit-bundled': cwd => buildSvelteKit(cwd, 'bundled'),
}

export async function buildPlain(cwd: string): Promise<Build> {
  await install(cwd, { ...plainFiles, ...filesIn(guide, 'The recipe') }, {})
  return { cwd, args: ['main.js'] }
}

/** With a Socket.IO gateway, and the page's call of `closeOnSignal` for that. */
export async function buildNestGateway(cwd: string): Promise<Build> {
  const call = blockIn(frameworksPage, 'NestJS', 'broker.closeOnSignal(')
  const main = filesIn(frameworksPage, 'NestJS')['main.ts']?.replace(
    /^broker.closeOnSignal.*/m,
    call,
  )
  const files = {
    ...gatewayFiles,
    'main.ts': `import { EventsGateway } from './events.gateway.js'\n${main}`,
  }
  return await buildNest(cwd, files, {
    '@nestjs/platform-socket.io': '12.9.0',
    '@nestjs/websockets': '12.9.0',
    'socket.io': '4.8.4',
  })
}

async function buildNest(cwd: string, further: Files = {}, packages: object = {}): Promise<Build> {
  const files = { ...nestFiles, ...filesIn(frameworksPage, 'NestJS'), ...further }
  await install(cwd, files, {
    ...packages,
    '@nestjs/common': '12.9.0',
    '@nestjs/core': '12.9.0',
    '@nestjs/platform-express': '12.9.0',
    '@types/node': '26.6.13',
    'reflect-metadata': '0.2.2',
    rxjs: '7.8.2',
  })
  await run(cwd, join(repositoryRoot, 'node_modules/.bin/tsc'))
  return { cwd, args: ['dist/main.js'] }
}

async function buildNext(cwd: string, server: 'standalone' | 'start'): Promise<Build> {
  const files = { ...nextFiles, ...filesIn(frameworksPage, 'Next.js') }
  if (server === 'start')
    files['next.config.mjs'] = `${files['next.config.mjs']}`.replace("output: 'standalone', ", '')
  await install(cwd, files, { next: '16.5.3', react: '19.3.1', 'react-dom': '19.3.1' })
  const next = 'node_modules/next/dist/bin/next'
  await run(cwd, process.execPath, next, 'build')
  const variables = { ...variablesIn(frameworksPage, 'Next.js'), NEXT_TELEMETRY_DISABLED: '1' }
  if (server === 'start') return { cwd, args: [next, 'start'], variables, probes: '/health' }
  // Away from the project's node_modules, as in a container image.
  renameSync(join(cwd, '.next/standalone'), `${cwd}-image`)
  return { cwd: `${cwd}-image`, args: ['server.js'], variables, probes: '/health' }
}

/** In a pnpm workspace, an app finds only its own dependencies. */
async function buildSvelteKit(root: string, shared: 'external' | 'bundled'): Promise<Build> {
  const [klamm, jobs] = [await tarball(), { '@shop/jobs': 'workspace:*' }]
  const devDependencies = {
    '@sveltejs/adapter-node': '6.0.7',
    '@sveltejs/kit': '3.7.1',
    '@sveltejs/vite-plugin-svelte': '7.5.0',
    svelte: '5.66.0',
    vite: '8.4.6',
    ...(shared === 'bundled' && jobs),
  }
  const cwd = join(root, 'web')
  write(cwd, { ...svelteFiles, ...filesIn(frameworksPage, 'SvelteKit') })
  write(root, {
    'package.json': manifest({}),
    'pnpm-workspace.yaml': 'packages: [jobs, web]',
    'jobs/package.json': manifest({
      name: '@shop/jobs',
      exports: './index.js',
      dependencies: klamm,
    }),
    'jobs/index.js': sharedPackage,
    'web/package.json': manifest({
      dependencies: shared === 'bundled' ? klamm : jobs,
      devDependencies,
    }),
  })
  await pnpmInstall(root)
  await run(cwd, process.execPath, 'node_modules/vite/bin/vite.js', 'build')
  return { cwd, args: ['build'], probes: '/health' }
}

async function install(cwd: string, files: Files, packages: object): Promise<void> {
  const dependencies = { ...(await tarball()), ...packages }
  write(cwd, { ...files, 'package.json': manifest({ dependencies }) })
  await pnpmInstall(cwd)
}

async function pnpmInstall(cwd: string): Promise<void> {
  const flags = ['--prefer-offline', '--ignore-scripts', '--no-frozen-lockfile']
  await run(cwd, await pnpmCommand(), 'install', ...flags)
}

async function tarball(): Promise<{ klamm: string }> {
  return { klamm: `file:${(await builtPackages()).klamm}` }
}

function manifest(fields: object): string {
  return JSON.stringify({ private: true, type: 'module', ...fields })
}

function write(directory: string, files: Files): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), text)
  }
}

async function run(cwd: string, ...command: readonly string[]): Promise<void> {
  await new Program(cwd, command).finish()
}
