// Runs deploy/compose.yaml as Docker Compose would, with a network namespace for each service. The
// arguments are a directory for the run, and the installed project.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { parseYamlDocument } from '@klamm/node/config/yaml/document'
import { isInNamespaces, runInNamespaces } from '../../../../scripts/hosts/namespaces.ts'
import { VethNetwork } from '../../../../scripts/hosts/veth-network.ts'
import { readFile } from '../../../../scripts/repository.ts'
import { eventually } from '../../../integration/eventually.ts'
import { Instance } from './instance.ts'
import { Load } from './load.ts'

interface ComposeService {
  readonly command: readonly string[]
  readonly environment: Readonly<Record<string, string>>
  readonly ports?: readonly string[]
  readonly volumes?: readonly string[]
  readonly healthcheck?: { readonly test: readonly string[] }
  readonly depends_on?: object
  readonly stop_grace_period: string
}

if (!isInNamespaces) {
  const code = await runInNamespaces()
  assert.notEqual(code, undefined, 'network namespaces cannot be created here')
  process.exit(code)
}

const [directory = '', cwd = ''] = process.argv.slice(2)
const secret = `"${randomBytes(32).toString('hex')}"`
const file = readFile('deploy/compose.yaml').replaceAll(/\$\{PEERS_SECRET:\?\}/g, secret)
const services: Record<'api' | 'worker', ComposeService> =
  parseYamlDocument(file).root?.toJSON().services
const network = new VethNetwork([1, 2, 3, 4, 5])
const hosts = join(directory, 'hosts')
writeFileSync(hosts, '')
await execute('mount', ['--bind', hosts, '/etc/hosts'])

await using stack = new AsyncDisposableStack()
let containers = 0

/** A new container has a new address. */
async function up(service: 'api' | 'worker'): Promise<Instance> {
  const { command, environment, ports, volumes, healthcheck, stop_grace_period } = services[service]
  assert.equal(stop_grace_period, '30s')
  const id = ++containers
  // The kernel reports a new link as running up to a second late, and until then Node omits it.
  const link = ['-n', `broker-${id}`, 'link', 'show', 'eth0']
  await eventually(async () => /state UP/.exec((await execute('ip', link)).stdout)?.[0], 'a link')
  if (service === 'api') writeFileSync(hosts, `127.0.0.1 localhost\n${network.host(id)} api\n`)
  const variables = { ...environment }
  if (environment.KLAMM_BROKER_DATA_DIRECTORY !== undefined) {
    const [volume = '', mountPoint] = volumes?.[0]?.split(':') ?? []
    assert.equal(environment.KLAMM_BROKER_DATA_DIRECTORY, mountPoint)
    variables.KLAMM_BROKER_DATA_DIRECTORY = join(directory, volume)
  }
  const instance = new Instance({
    ...{ name: `${service}-${id}`, directory, cwd, variables },
    command: [...network.command(id), ...command],
    url: `http://${network.host(id)}:${ports?.[0]?.split(':')[1]}`,
  })
  stack.use(instance)
  if (healthcheck === undefined) return instance
  const [program = '', ...args] = [...network.command(id), ...healthcheck.test.slice(1)]
  await instance.until('is healthy', () => execute(program, args).then(Boolean, () => false))
  return instance
}

// The order below is the one that this setting gives.
assert.deepEqual(services.worker.depends_on, {
  api: { condition: 'service_healthy', restart: true },
})
const load = new Load(directory)
let api = await up('api')
const worker = await up('worker')

// Only the API is replaced, and the worker finds the new one.
await load.openJob(api, api)
await load.add(api)
await load.openRequests(api)
await api.stop()
api = await up('api')

// `down`, and `up`: the slow request's job waits on the volume.
await load.openJob(worker, api)
await load.openRequests(api)
await worker.stop()
await api.stop()
await up('api')
await up('worker')
console.log(await load.check())
