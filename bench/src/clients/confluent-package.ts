// Installs Confluent's client outside the workspace, so that only this benchmark needs its addon.

import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { installPeers } from '../queues/contestant.ts'

const [name, version] = ['@confluentinc/kafka-javascript', '1.11.1']
/** Checkouts share the addon, which takes minutes to compile and fits one major version of Node. */
const cache = join(homedir(), `.cache/klamm/confluent-${process.versions.modules}/`)

/** Returns the versions. The first call compiles the librdkafka that comes in the package. */
export function installConfluent(): string {
  installPeers({ [name]: version }, cache)
  const addon = join(cache, 'node_modules', name, 'build/Release/confluent-kafka-javascript.node')
  if (!existsSync(addon)) {
    // With these, the build downloads neither a binary, nor OpenSSL and curl, nor Node's headers.
    const env = {
      ...process.env,
      npm_config_build_from_source: 'true',
      CKJS_LINKING: 'dynamic',
      npm_config_nodedir: resolve(process.execPath, '../..'),
    }
    execFileSync('npm', ['rebuild', '--prefix', cache, name], { env, stdio: ['ignore', 2, 2] })
  }
  const { librdkafkaVersion } = loadConfluent<{ readonly librdkafkaVersion: string }>()
  return `${name} ${version} (librdkafka ${librdkafkaVersion})`
}

/** The compiler does not see this package, so the caller declares the part that it uses. */
export function loadConfluent<Module>(): Module {
  return createRequire(cache)(name)
}
