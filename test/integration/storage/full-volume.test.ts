// A start on a volume that is full, or too full for a new database.

import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { bundledApplication } from '../package/bundled.ts'

const volume = temporaryDirectory()

function onSmallVolume(...command: string[]) {
  const script = 'mount -t tmpfs -o size=1m none "$0" && exec "$@"'
  const args = ['-rm', 'sh', '-c', script, volume, ...command]
  return execute('unshare', args, { cwd: bundledApplication })
}

const canMount = await onSmallVolume('true').then(Boolean, () => false)

test.skipIf(!canMount).each([0, 40])('with %i KiB free, the error has the remedy', async free => {
  const program = `fs.writeFileSync('${volume}/other', Buffer.alloc((1024 - ${free}) * 1024))
    require('klamm').startBroker({ dataDirectory: '${volume}/data', env: {} })
      .then(broker => broker.close(), error => console.log(error.name, error.message))`
  const { stdout } = await onSmallVolume(process.execPath, '-e', program)
  expect(stdout).toMatch(/^ConfigError .*is full.*enlarge it/)
})
