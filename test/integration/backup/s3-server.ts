// A real S3 server for tests: SeaweedFS on loopback, with made-up keys and without telemetry.

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { removeDirectory, spawn, temporaryDirectory } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'
import { CredentialCache } from '../../../packages/node/src/objects/s3/credential-cache.ts'
import { S3Client } from '../../../packages/node/src/objects/s3/s3-client.ts'
import { credentials, region } from '../aws/guard.ts'
import { freePorts } from '../free-ports.ts'

const program = process.env.WEED ?? 'weed'
const startTimeoutMs = 100_000

export const hasS3Server = spawnSync(program, ['version']).status === 0

export interface S3Server extends AsyncDisposable {
  /** The backup URL of a prefix in the server's bucket, with the endpoint and the region. */
  urlOf(prefix: string): string
}

/** The server accepts the `credentials` of `guardAws()`. */
export async function startS3Server(): Promise<S3Server> {
  const port = await freePorts(8)
  const directory = temporaryDirectory()
  mkdirSync(join(directory, 'data'))
  const ports = ['s3', 'master', 'volume', 'filer'].flatMap((name, i) => [
    `-${name}.port=${port + i}`,
    `-${name}.port.grpc=${port + 4 + i}`,
  ])
  const args = [
    ...['server', '-dir=data', '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false'],
    ...['-s3', '-s3.port.iceberg=0', '-master.volumeSizeLimitMB=256', '-volume.max=100', ...ports],
  ]
  const env = {
    PATH: process.env.PATH,
    HOME: directory,
    TMPDIR: directory,
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_REGION: region,
    AWS_EC2_METADATA_DISABLED: 'true',
  }
  const child = spawn(program, args, { cwd: directory, env, stdio: ['ignore', 'ignore', 'pipe'] })
  const exited = once(child, 'exit')
  let log = ''
  child.stderr.on('data', chunk => {
    log = `${log}${chunk}`.slice(-2_000)
  })
  const endpoint = `http://127.0.0.1:${port}`
  const server: S3Server = {
    urlOf: prefix => `s3://backups/${prefix}?endpoint=${endpoint}&region=${region}`,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await exited
      removeDirectory(directory)
    },
  }
  const endMs = nodeClock.monotonicMs() + startTimeoutMs
  while (!(await createBucket(`${endpoint}/backups`))) {
    if (child.exitCode !== null || nodeClock.monotonicMs() > endMs) {
      await server[Symbol.asyncDispose]()
      throw new Error(`SeaweedFS did not start:\n${log}`)
    }
    await nodeClock.sleep(200)
  }
  return server
}

/** Resolves to whether the bucket then stores an object. */
async function createBucket(bucketUrl: string): Promise<boolean> {
  const target = { name: 'the test bucket', bucketUrl, region }
  const client = new S3Client(target, new CredentialCache(() => credentials), { attempts: 1 })
  const { signal } = new AbortController()
  const put = (key: string, body: Uint8Array) =>
    client.send({ method: 'PUT', key, body, read: ({ status }) => status }, signal).catch(() => 0)
  await put('', new Uint8Array(0))
  return (await put('ready', new Uint8Array(10_000))) === 200
}
