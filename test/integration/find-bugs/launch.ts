// The command for a service's file. It installs what the service needs in `.cache`.

import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { javacFlags } from '../interop/applications/jvm.ts'
import { installLibrdkafka } from '../interop/librdkafka.ts'
import { installPythonPackage } from '../interop/python.ts'

const cache = join(import.meta.dirname, '../../../.cache/find-bugs')
const jdbcVersion = '42.7.15'

async function installed(name: string, command: (target: string) => string[]): Promise<string> {
  const target = join(cache, name)
  const [program = '', ...args] = command(target)
  if (!existsSync(target)) await execute(program, args)
  return target
}

export async function commandOf(file: string): Promise<string[]> {
  const path = join(import.meta.dirname, 'services', file)
  if (file.endsWith('.py')) {
    const paths = [
      (await installLibrdkafka()).PYTHONPATH,
      await installPythonPackage('psycopg[binary]==3.3.11'),
    ]
    return ['env', `PYTHONPATH=${paths.join(':')}`, 'python3', path]
  }
  if (file.endsWith('.java')) {
    if (!process.env.KAFKA_HOME) throw new Error(`${file} needs Kafka's jars: set KAFKA_HOME`)
    const driver = `org.postgresql:postgresql:${jdbcVersion}`
    const maven = ['mvn', '-q', 'dependency:copy', `-Dartifact=${driver}`]
    const own = await installed(`java-${jdbcVersion}`, to => [...maven, `-DoutputDirectory=${to}`])
    const classes = `${own}:${own}/*:${process.env.KAFKA_HOME}/libs/*`
    await execute('javac', [...javacFlags, '-cp', classes, '-d', own, path])
    return ['java', '-XX:TieredStopAtLevel=1', '-cp', classes, basename(file, '.java')]
  }
  // Without it, each restart spends seconds on Klamm's TypeScript, which a user gets as a bundle.
  const node = [
    'env',
    `NODE_COMPILE_CACHE=${join(cache, 'code')}`,
    process.execPath,
    '--no-warnings',
    path,
  ]
  if (!file.startsWith('nest-')) return node
  const nest = ['common', 'core', 'microservices'].map(name => `@nestjs/${name}@12.9.0`)
  const npm = ['npm', 'install', ...nest, 'kafkajs@2.2.4', '--prefix']
  return ['env', `NEST_HOME=${await installed('nest', to => [...npm, to])}`, ...node]
}
