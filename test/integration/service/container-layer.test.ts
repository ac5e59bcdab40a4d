// The development directory in a container, which is a PID namespace with an overlay here.

import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { describe, expect, test } from 'vitest'

const service = new URL('../../../packages/cluster/src/service/', import.meta.url)
const files = {
  'package.json': '{ "type": "module", "scripts": { "start": "node probe.js" } }',
  'probe.js': `import { isOnContainersLayer } from '${service}container.ts'
console.log('on layer: ' + isOnContainersLayer('.'))`,
  'entrypoint.sh': 'echo migrating\nnode probe.js\necho ended',
  'app.js': `import { startInDevelopment } from '${service}development-broker.ts'
await (await startInDevelopment()).close()
console.log('started')`,
}

/** Runs `command` as process 1 in `image`, which is an overlay, or in `volume`. */
function run(command: string, folder = 'image') {
  const cwd = temporaryDirectory()
  for (const name of ['volume', 'upper', 'work', 'image']) mkdirSync(join(cwd, name))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, 'volume', name), text)
  const mount = 'mount -t overlay -o lowerdir=volume,upperdir=upper,workdir=work overlay image'
  const namespaces = ['--map-root-user', '--pid', '--mount-proc', '--kill-child']
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, HOME: cwd }
  const script = `${mount} && cd ${folder} && exec setsid ${command}`
  const result = spawnSync('unshare', [...namespaces, 'sh', '-c', script], { cwd, env })
  // The kernel leaves a folder there that nobody may read.
  spawnSync('chmod', ['-R', 'u+rwx', join(cwd, 'work')])
  return `${result.stdout}${result.stderr}`
}

describe.skipIf(run('echo works') !== 'works\n')('in a container', () => {
  test.each([
    ['node probe.js', 'image', true],
    ["sh -c 'node probe.js'", 'image', true],
    ['npm start --no-update-notifier', 'image', true],
    ['node probe.js', 'volume', false],
    ['node --input-type=module < probe.js', 'image', false],
    ['sh entrypoint.sh', 'image', true],
    // An init that starts a session for its command, as dumb-init does.
    ["sh -c 'setsid sh entrypoint.sh; true'", 'image', true],
    // An editor's server, which starts a session for each terminal and task.
    [`sh -c 'sh -c "setsid node probe.js; true"; true'`, 'image', false],
    ["script -qec 'sh entrypoint.sh' /dev/null", 'image', true],
    ["script -qec 'sh -i entrypoint.sh' /dev/null", 'image', false],
    ['env CI=true sh entrypoint.sh', 'image', false],
    ['env CI=true node probe.js', 'image', true],
  ])('%s in its %s is a service on its layer: %s', { timeout: 60_000 }, (command, folder, is) => {
    expect(run(command, folder)).toContain(`on layer: ${is}`)
  })

  test('its command is refused the development directory, unless NODE_ENV says so', () => {
    expect(run('node app.js')).toMatch(/container's own layer.*KLAMM_BROKER_DATA_DIRECTORY/)
    expect(run('env NODE_ENV=development node app.js')).toContain('started')
  }, 120_000)
})
