// The servers of the `service` load. They are installed in the user's cache, because they take
// hundreds of megabytes and Debian's versions are too old.

import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { existsSync, globSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { nats, natsServerModule, natsVersion } from '../against/systems/nats.ts'
import { redis } from '../against/systems/redis.ts'
import { type Command, portsPerBroker, type System } from '../against/systems/system.ts'

const run = promisify(execFile)
const prefixOf = (name: string): string => join(homedir(), '.cache/klamm', name)
const host = '127.0.0.1'

/** Installs the package `NAME-server`, and returns its version. */
async function installFromCondaForge(name: string, version: string): Promise<string> {
  const cwd = prefixOf(name)
  if (globSync(`conda-meta/${name}-server-${version}-*`, { cwd }).length > 0) return version
  const source = ['--override-channels', '-c', 'conda-forge', `${name}-server=${version}`]
  await run('micromamba', ['create', '-y', '-q', '-p', cwd, ...source])
  return version
}

function planWithProgram(system: System, file: string): System['plan'] {
  return async (...given) => {
    const plan = await system.plan(...given)
    return { ...plan, commands: plan.commands.map(command => ({ ...command, file })) }
  }
}

/** `WAITAOF` needs Redis 7.2. */
export const currentRedis: System = {
  name: 'redis',
  install: async () => `Redis ${await installFromCondaForge('redis', '8.8.0')}`,
  plan: planWithProgram(redis, join(prefixOf('redis'), 'bin/redis-server')),
}

const natsServer = join(prefixOf(`nats-${natsVersion}`), 'bin/nats-server')

export const jetStream: System = {
  name: 'jetstream',
  async install() {
    const env = { ...process.env, GOBIN: join(prefixOf(`nats-${natsVersion}`), 'bin') }
    if (!existsSync(natsServer)) await run('go', ['install', natsServerModule], { env })
    const { stdout } = await run(natsServer, ['--version'])
    return `NATS JetStream ${stdout.trim().split('v').at(-1)}`
  },
  plan: planWithProgram(nats, natsServer),
}

export const rabbitMq: System = {
  name: 'rabbitmq',
  install: async () => `RabbitMQ ${await installFromCondaForge('rabbitmq', '4.2.5')}`,

  async plan({ brokers }, directory, firstPort) {
    const ports = Array.from({ length: brokers }, (_, i) => firstPort + portsPerBroker * i)
    const nodes = ports.map(port => `rabbit${port}@localhost`)
    const shared = [
      `PATH=${join(prefixOf('rabbitmq'), 'bin')}:${process.env.PATH}`,
      `HOME=${directory}`,
      `ERL_EPMD_ADDRESS=${host}`,
      `ERL_EPMD_PORT=${firstPort + 2}`,
    ]
    await writeFile(join(directory, '.erlang.cookie'), randomUUID(), { mode: 0o400 })
    const commands: Command[] = []
    for (const [i, port] of ports.entries()) {
      const base = join(directory, `broker-${i + 1}`)
      const settings = [
        `listeners.tcp.1 = ${host}:${port}`,
        `distribution.listener.interface = ${host}`,
        'queue_leader_locator = balanced',
        'cluster_formation.peer_discovery_backend = classic_config',
        `cluster_formation.target_cluster_size_hint = ${brokers}`,
        ...nodes.map((node, n) => `cluster_formation.classic_config.nodes.${n + 1} = ${node}`),
      ]
      await writeFile(`${base}.conf`, `${settings.join('\n')}\n`)
      const own = [
        `RABBITMQ_NODENAME=${nodes[i]}`,
        `RABBITMQ_DIST_PORT=${port + 1}`,
        `RABBITMQ_CONFIG_FILE=${base}.conf`,
        `RABBITMQ_MNESIA_BASE=${base}`,
        `RABBITMQ_LOG_BASE=${base}`,
        `RABBITMQ_ENABLED_PLUGINS_FILE=${base}.plugins`,
        // The start script then replaces itself with the server, so that SIGKILL reaches it.
        'RUNNING_UNDER_SYSTEMD=true',
      ]
      commands.push({ file: 'env', args: [...shared, ...own, 'rabbitmq-server'] })
    }
    // Otherwise Erlang starts its name server as a daemon, which outlives the run.
    commands.push({ file: 'env', args: [...shared, 'epmd'] })
    return { bootstrapServers: ports.map(port => `${host}:${port}`), commands }
  },
}
