// Runs Debian's Redis as a primary with an append-only file, and replicas. The load is
// redis-benchmark, which adds to one stream and does not wait for replicas.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { type ClusterPlan, portsPerBroker, type Shape, type System } from './system.ts'

const run = promisify(execFile)

/** The tool's connections and pipeline depth. Higher values were not faster. */
const [connections, pipelined] = [50, 64]

export const redis: System = {
  name: 'redis',

  async install() {
    const { stdout } = await run('redis-server', ['--version'])
    return `Redis ${/v=([\d.]+)/.exec(stdout)?.[1]}`
  },

  async plan({ brokers, durability }: Shape, directory: string, firstPort: number) {
    const ports = Array.from({ length: brokers }, (_, i) => firstPort + portsPerBroker * i)
    const commands: ClusterPlan['commands'][number][] = []
    for (const [i, port] of ports.entries()) {
      const dir = join(directory, `broker-${i + 1}`)
      await mkdir(dir)
      const args = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', dir, '--save', '']
      args.push('--appendonly', 'yes', '--appendfsync', durability === 'fsync' ? 'always' : 'no')
      // Otherwise the primary waits 5 s for more replicas before it syncs the first.
      args.push('--repl-diskless-sync-delay', '0')
      if (i > 0) args.push('--replicaof', '127.0.0.1', `${firstPort}`)
      commands.push({ file: 'redis-server', args })
    }
    return { bootstrapServers: ports.map(port => `127.0.0.1:${port}`), commands }
  },

  tool: {
    refusal({ brokers }, { acks }) {
      if (brokers === 1 || acks === '1') return undefined
      return 'it responds before its replicas have the record'
    },

    async firstRecord(servers) {
      const replicas = servers.length - 1
      const cli = spawn('redis-cli', ['-p', portOf(servers)], { stdio: ['pipe', 'pipe', 'ignore'] })
      cli.stdin.end(`XADD start * value first\nWAIT ${replicas} 1000\n`)
      const [printed] = await Promise.all([text(cli.stdout), once(cli, 'exit')])
      const has = Number(printed.trim().split('\n').at(-1))
      if (has !== replicas) throw new Error(`not all replicas have the record: ${printed}`)
    },

    async produce(servers, { recordBytes }, records) {
      const { stdout } = await run('redis-benchmark', [
        ...['-p', portOf(servers), '-n', `${records}`, '-q'],
        ...['-c', `${connections}`, '-P', `${pipelined}`],
        ...['XADD', 'records', 'MAXLEN', '~', `${records}`, '*', 'value', 'x'.repeat(recordBytes)],
      ])
      const perSecond = /([\d.]+) requests per second/.exec(stdout)?.[1]
      if (perSecond === undefined)
        throw new Error(`no throughput in the output of redis-benchmark: ${stdout.slice(-500)}`)
      return Number(perSecond)
    },
  },
}

/** The primary's port. */
function portOf([primary]: readonly string[]): string {
  return primary?.split(':')[1] ?? ''
}
