// pods-main.ts ROOT SCRATCH: runs the manifest's three pods from the image in ROOT, each as process
// 1 of a container with its own network. Needs private namespaces, which image.ts makes.

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawn } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'
import { VethNetwork } from '../../scripts/hosts/veth-network.ts'
import { containerPath, inContainer } from './commands.ts'
import { imageSettings, manifestPod } from './deployment.ts'

const [root = '', scratch = ''] = process.argv.slice(2)
const ids = [1, 2, 3]
const network = new VethNetwork(ids)
const { securityContext, containers } = manifestPod()
const [container] = containers
const image = imageSettings()
const secrets = join(scratch, 'secrets')

function start(id: number, command: readonly string[]): ChildProcess {
  const data = join(scratch, `data-${id}`)
  mkdirSync(data, { recursive: true })
  // What `fsGroup` does to a volume.
  chownSync(data, 0, securityContext.fsGroup)
  chmodSync(data, 0o2775)
  const binds = container.volumeMounts.map(({ name, mountPath }) => [
    mountPath,
    name === 'data' ? data : secrets,
  ])
  const env: Record<string, string> = { POD_NAME: `klamm-${id - 1}`, POD_NAMESPACE: 'default' }
  for (const { name, value } of container.env) {
    if (value !== undefined) env[name] = value.replaceAll(/\$\((\w+)\)/g, (_, key) => `${env[key]}`)
  }
  const [file = '', ...args] = [
    ...network.command(id),
    ...inContainer(root, Object.fromEntries(binds)),
    ...[`--setuid=${securityContext.runAsUser}`, `--setgid=${securityContext.fsGroup}`],
    ...[`--wd=${image.directory}`, ...command],
  ]
  return spawn(file, args, { env: { ...env, PATH: containerPath }, stdio: 'inherit' })
}

async function passProbes(id: number, pod: ChildProcess): Promise<void> {
  for (const { httpGet } of [container.readinessProbe, container.livenessProbe]) {
    const port = container.ports.find(({ name }) => name === httpGet.port)?.containerPort
    const url = `http://${network.host(id)}:${port}${httpGet.path}`
    while ((await fetch(url).catch(() => undefined))?.status !== 200) {
      assert.equal(pod.exitCode ?? pod.signalCode, null, `pod ${id} has exited`)
      await nodeClock.sleep(200)
    }
  }
}

/** As the kubelet does, signals only process 1. */
async function stop(pod: ChildProcess): Promise<void> {
  const first = Number(readFileSync(`/proc/${pod.pid}/task/${pod.pid}/children`, 'utf8'))
  assert.match(readFileSync(`/proc/${first}/status`, 'utf8'), /^Uid:\t1000\t.*^NSpid:.*?\t1$/ms)
  process.kill(first, 'SIGTERM')
  assert.deepEqual(await once(pod, 'exit'), [0, null])
}

mkdirSync(secrets)
writeFileSync(join(secrets, 'peers-secret'), 'ab'.repeat(32))
writeFileSync(join(secrets, 'users.yaml'), `[{ name: admin, password: ${'cd'.repeat(16)} }]`)
const hosts = ids.map(id => `${network.host(id)} klamm klamm-${id - 1}.klamm.default.svc\n`)
writeFileSync(join(root, 'etc/hosts'), `127.0.0.1 localhost\n${hosts.join('')}`)
// Makes a name resolve to all its addresses.
writeFileSync(join(root, 'etc/host.conf'), 'multi on\n')

const pods = new Map(ids.map(id => [id, start(id, container.command)]))
// As `kubectl exec` would. It fails until the pods listen.
for (let attempt = 1; ; attempt++) {
  const [code] = await once(start(1, ['klamm', 'cluster', 'init', '--timeout', '60']), 'exit')
  if (code === 0) break
  assert.ok(attempt < 30, 'klamm cluster init keeps failing')
  await nodeClock.sleep(1_000)
}
await Promise.all([...pods].map(([id, pod]) => passProbes(id, pod)))
await stop(pods.get(3) as ChildProcess)
await passProbes(3, start(3, image.command))
process.exit()
