// NATS JetStream from its Go modules, and its own tool `nats bench`, which publishes to one stream
// and waits for the acknowledgements of 500 messages at a time.

import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { type ClusterPlan, portsPerBroker, type Shape, type System } from './system.ts'

const run = promisify(execFile)
export const natsVersion = '2.15.4'
const cache = `../../../node_modules/.cache/nats-${natsVersion}`
const programs = fileURLToPath(new URL(cache, import.meta.url))

export const natsServerModule = `github.com/nats-io/nats-server/v2@v${natsVersion}`

const modules = {
  'nats-server': natsServerModule,
  nats: 'github.com/nats-io/natscli/nats@v0.5.1',
}

/**
 * A request sent before the election gets no response, and the tool then waits 5 s regardless of
 * `--timeout`. It is killed after this time instead, which can add as much to the measured start.
 */
const firstTryMs = 250

export const nats: System = {
  name: 'nats',

  async install() {
    for (const [program, module] of Object.entries(modules)) {
      if (existsSync(join(programs, program))) continue
      await run('go', ['install', module], { env: { ...process.env, GOBIN: programs } })
    }
    const { stdout } = await run(join(programs, 'nats-server'), ['--version'])
    return `NATS JetStream ${stdout.trim().split('v').at(-1)}`
  },

  async plan({ brokers, durability, hosts }: Shape, directory: string, firstPort: number) {
    const ids = Array.from({ length: brokers }, (_, i) => i + 1)
    const address = (id: number, which: number): string =>
      `${hosts?.[id - 1] ?? '127.0.0.1'}:${firstPort + portsPerBroker * (id - 1) + which}`
    const commands: ClusterPlan['commands'][number][] = []
    for (const id of ids) {
      const file = join(directory, `broker-${id}.json`)
      const settings = {
        server_name: `broker-${id}`,
        listen: address(id, 0),
        jetstream: {
          store_dir: join(directory, `broker-${id}`),
          ...(durability === 'fsync' ? { sync_interval: 'always' } : {}),
        },
        ...(brokers === 1 ? {} : { cluster: clusterOf(id, ids, address) }),
      }
      // JSON is valid NATS configuration.
      await writeFile(file, JSON.stringify(settings))
      commands.push({ file: join(programs, 'nats-server'), args: ['--config', file] })
    }
    return { bootstrapServers: ids.map(id => address(id, 0)), commands }
  },

  tool: {
    refusal(_, { acks }) {
      return acks === 'all' ? undefined : 'it always waits for a majority of the replicas'
    },

    async firstRecord(servers) {
      await publish(servers, 1, 100, firstTryMs)
    },

    produce(servers, { recordBytes }, records) {
      return publish(servers, records, recordBytes)
    },
  },
}

function clusterOf(id: number, ids: readonly number[], address: (id: number, i: number) => string) {
  const routes = ids.map(other => `nats://${address(other, 1)}`)
  return { name: 'bench', listen: address(id, 1), routes }
}

/** Resolves with messages per second. */
async function publish(
  servers: readonly string[],
  messages: number,
  messageBytes: number,
  timeoutMs = 0,
): Promise<number> {
  const args = [
    ...['--server', servers.map(server => `nats://${server}`).join(',')],
    ...['bench', 'js', 'pub', 'async', 'records', '--create', `--replicas=${servers.length}`],
    ...[`--msgs=${messages}`, `--size=${messageBytes}`, '--batch=500', '--no-progress'],
    // In place of retention: the tool's stream is limited to 1 GB.
    '--purge',
  ]
  const { stdout } = await run(join(programs, 'nats'), args, { timeout: timeoutMs })
  const perSecond = /([\d,]+) msgs\/sec/.exec(stdout)?.[1]?.replaceAll(',', '')
  if (perSecond === undefined)
    throw new Error(`no throughput in the output of nats bench: ${stdout.slice(-500)}`)
  return Number(perSecond)
}
