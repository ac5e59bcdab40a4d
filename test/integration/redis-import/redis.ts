// Starts a Redis server of its own on loopback, from the installed program.

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { removeDirectory, spawn, temporaryDirectory } from '@klamm/base/fixture'

export const redisProgram: string | undefined = (process.env.PATH ?? '')
  .split(delimiter)
  .map(directory => join(directory, 'redis-server'))
  .find(path => existsSync(path))

/** `settings` must have the port. The server stores nothing. */
export async function startRedis(
  settings: Readonly<Record<string, string | number>> & { readonly port: number },
): Promise<AsyncDisposable> {
  await using resources = new AsyncDisposableStack()
  const dir = temporaryDirectory()
  resources.defer(() => removeDirectory(dir))
  const all = Object.entries({ bind: '127.0.0.1', save: '', dir, ...settings })
  const flags = all.flatMap(([name, value]) => [`--${name}`, `${value}`])
  const server = spawn(`${redisProgram}`, flags)
  const exited = once(server, 'exit')
  resources.defer(async () => {
    server.kill('SIGKILL')
    await exited
  })
  let log = ''
  await new Promise<void>((resolve, reject) => {
    server.stdout.on('data', text => {
      log += text
      if (log.includes('Ready to accept connections')) resolve()
    })
    exited.then(() => reject(new Error(`Redis exited:\n${log}`)), reject)
  })
  return resources.move()
}
