// Runs Klamm as on several hosts: one `klamm broker` process per broker, from the built package.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  type ClusterPlan,
  portsPerBroker,
  retentionCheck,
  type Shape,
  type System,
} from './system.ts'
import { brokerTlsConfigs, tlsFilesIn } from './tls.ts'

export const klamm = klammIn(fileURLToPath(new URL('../../../..', import.meta.url)), 'klamm')

/** The Klamm of a checkout whose dependencies are installed. An unchanging one is built once. */
export function klammIn(checkout: string, name: string, { isUnchanging = false } = {}): System {
  let command = ''
  return {
    name,
    async install() {
      const release = resolve(checkout, 'scripts/release.ts')
      // In a child process: the bundler retains hundreds of MB, which would slow down spawning
      // brokers.
      const options = { cwd: checkout, encoding: 'utf8' } as const
      const directory = installationOf(name)
      const origin = join(directory, 'built-from')
      const isBuilt =
        isUnchanging && existsSync(origin) && readFileSync(origin, 'utf8') === checkout
      rmSync(origin, { force: true })
      command =
        isBuilt || process.env.KLAMM_BENCH_INSTALLED === directory
          ? join(directory, 'node_modules/klamm/klamm.js')
          : execFileSync(process.execPath, [release, directory], options).trim()
      if (isUnchanging) writeFileSync(origin, checkout)
      return `Klamm ${commitOf(resolve(checkout)) || 'of an unknown commit'} (built package)`
    },
    plan: (shape, directory, firstPort) => plan(command, shape, directory, firstPort),
  }
}

/** The benchmarks that this process starts afterwards use this installation, and build none. */
export async function installKlammOnce(): Promise<void> {
  await klamm.install()
  process.env.KLAMM_BENCH_INSTALLED = installationOf(klamm.name)
}

/** The directory in which `install` puts the package of the system with this name. */
export function installationOf(name: string): string {
  return fileURLToPath(new URL(`../../../node_modules/.cache/${name}`, import.meta.url))
}

function commitOf(cwd: string): string | undefined {
  // `checkOut` names the directory after the commit. Git would describe the repository around it.
  if (!existsSync(join(cwd, '.git'))) return /^([0-9a-f]{7})[0-9a-f]{33}$/.exec(basename(cwd))?.[1]
  const git = (...args: string[]) =>
    spawnSync('git', args, { cwd, encoding: 'utf8' }).stdout?.trim()
  // The results of an earlier run change nothing that is measured, committed or not.
  const measured = ['--', 'packages', 'scripts', 'bench/src']
  const commit = git('log', '-1', '--abbrev=7', '--format=%h', ...measured) ?? ''
  return git('status', '--porcelain', ...measured) ? `${commit}-dirty` : commit
}

export function brokerConfigs({ brokers, hasTls }: Shape, directory: string): object {
  return {
    'min.insync.replicas': brokers === 1 ? 1 : 2,
    'group.initial.rebalance.delay.ms': 0,
    ...retentionCheck,
    ...(hasTls && brokerTlsConfigs(directory)),
  }
}

async function plan(
  command: string,
  shape: Shape,
  directory: string,
  firstPort: number,
): Promise<ClusterPlan> {
  const { brokers, durability, hasTls } = shape
  const ids = Array.from({ length: brokers }, (_, i) => i + 1)
  const address = (id: number, which: number): string =>
    `127.0.0.1:${firstPort + portsPerBroker * (id - 1) + which}`
  const commands: ClusterPlan['commands'][number][] = []
  for (const id of ids) {
    const file = join(directory, `broker-${id}.yaml`)
    const settings = {
      id,
      cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
      zone: `zone-${id}`,
      data: join(directory, `broker-${id}`),
      clients: { listen: address(id, 0), ...(hasTls && { protocol: 'SSL' }) },
      peers: { listen: address(id, 1), ...(hasTls && { tls: tlsFilesIn(directory) }) },
      metrics: address(id, 2),
      voters: Object.fromEntries(ids.map(voter => [voter, address(voter, 1)])),
      durability,
      logLevel: 'warn',
      config: brokerConfigs(shape, directory),
    }
    // JSON is valid YAML.
    await writeFile(file, JSON.stringify(settings))
    commands.push({ file: process.execPath, args: [command, 'broker', '--config', file] })
  }
  return { bootstrapServers: ids.map(id => address(id, 0)), commands }
}
