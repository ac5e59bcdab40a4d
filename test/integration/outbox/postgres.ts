// Starts a PostgreSQL server of its own on loopback, from the installed programs.

import { once } from 'node:events'
import { chownSync, existsSync, globSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { execute, removeDirectory, spawn, temporaryDirectory } from '@klamm/base/fixture'
import { freePorts } from '../free-ports.ts'

/** The directory of PostgreSQL's server programs, which Debian keeps off the PATH. */
export const postgresPrograms: string | undefined = [
  ...(process.env.PATH ?? '').split(delimiter),
  ...globSync('/usr/lib/postgresql/*/bin/initdb').map(dirname),
].find(directory => ['initdb', 'postgres'].every(name => existsSync(join(directory, name))))

export interface Postgres extends AsyncDisposable {
  readonly url: string
}

/** PostgreSQL refuses to run as root. */
async function account(): Promise<{ uid: number; gid: number } | undefined> {
  if (process.getuid?.() !== 0) return undefined
  const id = async (flag: string) => Number((await execute('id', [flag, 'nobody'])).stdout)
  return { uid: await id('-u'), gid: await id('-g') }
}

export async function startPostgres(programs: string): Promise<Postgres> {
  await using resources = new AsyncDisposableStack()
  const data = temporaryDirectory()
  resources.defer(() => removeDirectory(data))
  const user = await account()
  if (user !== undefined) chownSync(data, user.uid, user.gid)
  const options = { ...user, cwd: data, env: { ...process.env, LC_ALL: 'C' } }
  const init = ['-D', data, '-U', 'test', '-A', 'trust', '--locale=C', '-E', 'UTF8', '--no-sync']
  await execute(join(programs, 'initdb'), init, options)
  const port = await freePorts(1)
  const settings = {
    port,
    listen_addresses: '127.0.0.1',
    unix_socket_directories: '',
    fsync: 'off',
  }
  const flags = Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`])
  const server = spawn(join(programs, 'postgres'), ['-D', data, ...flags], options)
  const exited = once(server, 'exit')
  resources.defer(async () => {
    // After SIGKILL its shared memory would stay allocated.
    server.kill('SIGQUIT')
    await exited
  })
  let log = ''
  await new Promise<void>((resolve, reject) => {
    server.stderr.on('data', text => {
      log += text
      if (log.includes('ready to accept connections')) resolve()
    })
    exited.then(() => reject(new Error(`PostgreSQL exited:\n${log}`)), reject)
  })
  const owned = resources.move()
  const url = `postgres://test@127.0.0.1:${port}/postgres`
  return { url, [Symbol.asyncDispose]: () => owned.disposeAsync() }
}
