// A `file://` backup at a real mount point, in a mount namespace of its own.

import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { describe, expect, test } from 'vitest'

const app = `import { mkdtempSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { startBroker } from '${new URL('../../../packages/cluster/src/index.ts', import.meta.url)}'
const backup = { url: pathToFileURL(process.argv[2]).href, restoreIfEmpty: true }
const dataDirectory = mkdtempSync('disk-')
const broker = await startBroker({ mode: 'inline', logLevel: 'error', dataDirectory, backup })
const queue = await broker.client().queue('mail')
console.log('jobs: ' + (await queue.getJobCounts()).waiting)
await queue.add('send', 1)
await broker.close()`

/** The folder `share` stands for a file system, and `my nas` for its mount point. */
function run(...commands: string[]): string {
  const cwd = temporaryDirectory()
  for (const name of ['share', 'my nas']) mkdirSync(join(cwd, name))
  writeFileSync(join(cwd, 'app.mjs'), app)
  writeFileSync(join(cwd, 'fstab'), `# shares\nnas:/share\t${cwd}/my\\040nas/ nfs nofail 0 0\n`)
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, HOME: cwd }
  const args = ['--map-root-user', '--mount', 'sh', '-c', commands.join('; ')]
  const { stdout, stderr } = spawnSync('unshare', args, { cwd, env })
  return `${stdout}${stderr}`
}

const mount = 'mount --bind share "my nas"'
const unmount = 'umount "my nas"'
const declare = 'mount --bind fstab /etc/fstab'
const start = (folder: string): string => `node app.mjs "${folder}"`

const canMount = run(`${mount} && ${declare} && stat -f -c %T /`)

describe.skipIf(!/^(?!overlay)\S+\n$/.test(canMount))('on a host', { timeout: 120_000 }, () => {
  test('a new backup is refused at a mount point, and works in a folder inside it', () => {
    const output = run(mount, start('my nas'), 'mkdir share/orders', start('my nas/orders'))
    expect(output).toMatch(/^jobs: 0\n(?!jobs).*is a mount point.*create a folder inside it/s)
  })

  test('an existing backup opens at its mount point, and does not look empty without it', () => {
    const [mounted, unmounted] = [`${mount}; ${start('my nas')}`, `${unmount}; ${start('my nas')}`]
    const output = run(declare, start('share'), mounted, unmounted, 'ls -A "my nas"')
    expect(output).toMatch(/^jobs: 0\njobs: 1\n(?!jobs|klamm|original).*my nas is not mounted/s)
  })

  test('a folder that a script has created under an unmounted mount point is refused', () => {
    const output = run(declare, 'mkdir "my nas/orders"', start('my nas/orders'))
    expect(output).toMatch(/^(?!jobs).*my nas is not mounted/s)
  })
})
