// Runs Klamm as on several hosts: one `klamm broker` process per broker, from the built package.

import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type ClusterPlan, portsPerBroker, type Shape, type System } from './system.ts'

const cache = fileURLToPath(new URL('../../../node_modules/.cache/klamm', import.meta.url))
const release = fileURLToPath(new URL('../../../../scripts/release.ts', import.meta.url))
let command = ''

export const klamm: System = {
  name: 'klamm',

  async install() {
    // In a child process: the bundler retains hundreds of MB, which would slow down spawning
    // brokers.
    command = execFileSync(process.execPath, [release, cache], { encoding: 'utf8' }).trim()
    return `Node ${process.version}`
  },

  async plan({ brokers, durability }: Shape, directory: string, firstPort: number) {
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
        clients: { listen: address(id, 0) },
        peers: { listen: address(id, 1) },
        metrics: address(id, 2),
        voters: Object.fromEntries(ids.map(voter => [voter, address(voter, 1)])),
        durability,
        logLevel: 'warn',
        config: {
          'min.insync.replicas': brokers === 1 ? 1 : 2,
          'group.initial.rebalance.delay.ms': 0,
        },
      }
      // JSON is valid YAML.
      await writeFile(file, JSON.stringify(settings))
      commands.push({ file: process.execPath, args: [command, 'broker', '--config', file] })
    }
    return { bootstrapServers: ids.map(id => address(id, 0)), commands }
  },
}
