// Confines AWS's SDKs and tools to loopback. Without a region or credentials they query the
// instance metadata address, and without an endpoint they call AWS. Every test that runs such a
// tool uses this environment, which directs both kinds of request to a local stub server. The test
// fails if that server receives any request.

import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'

export const region = 'eu-central-1'

/** Fake credentials. The keys file maps them to `User:admin`. */
export const credentials = {
  accessKeyId: 'KLAMMTESTADMIN',
  secretAccessKey: 'made-up/secret+of/admin',
}

/** Fake credentials. The keys file maps them to `User:guest`. */
export const guestCredentials = {
  accessKeyId: 'KLAMMTESTGUEST',
  secretAccessKey: 'made-up/secret+of/guest',
}

export interface AwsGuard extends AsyncDisposable {
  /** The whole environment for a child process. This process has it too, until disposal. */
  readonly env: Readonly<Record<string, string>>
  /** The stub server, which is the metadata endpoint and the default endpoint of every service. */
  readonly url: string
  /** The requests that the stub server received. Disposal throws if there are any. */
  readonly requests: readonly string[]
  /** A keys file with `credentials` and `guestCredentials`. */
  readonly keysFile: string
  /** A temporary directory, which disposal removes. */
  readonly directory: string
}

/**
 * These variables are removed, because they can select other credentials, regions, endpoints and
 * proxies.
 */
const replaced = /^(?:AWS_|AMAZON_|BOTO_|TF_|TOFU_)|^(?:https?|all|no)_proxy$/i

/**
 * Installs the guard. Callers must still pass `region`, `credentials` and a loopback `endpoint` to
 * each client.
 */
export async function guardAws(): Promise<AwsGuard> {
  const directory = temporaryDirectory()
  const [empty, keysFile] = [join(directory, 'empty'), join(directory, 'keys')]
  await writeFile(empty, '')
  await writeFile(keysFile, section('admin', credentials) + section('guest', guestCredentials))
  const requests: string[] = []
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`)
    response.writeHead(403).end()
  })
  server.on('connect', (request, socket) => {
    requests.push(`CONNECT ${request.url}`)
    socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\n\r\n')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const restore = replaceVariables(variablesOf(url, empty))
  return {
    env: { ...process.env } as Record<string, string>,
    url,
    requests,
    keysFile,
    directory,
    async [Symbol.asyncDispose]() {
      restore()
      server.close().closeAllConnections()
      removeDirectory(directory)
      if (requests.length > 0) {
        throw new Error(`an AWS tool tried to reach AWS or instance metadata: ${requests}`)
      }
    },
  }
}

function variablesOf(url: string, emptyFile: string): Readonly<Record<string, string>> {
  const local = '127.0.0.1,localhost'
  return {
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_REGION: region,
    AWS_DEFAULT_REGION: region,
    AWS_CONFIG_FILE: emptyFile,
    AWS_SHARED_CREDENTIALS_FILE: emptyFile,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: url,
    AWS_ENDPOINT_URL: url,
    AWS_PAGER: '',
    CHECKPOINT_DISABLE: '1',
    // Older tools ignore AWS_ENDPOINT_URL, but they use a proxy.
    HTTP_PROXY: url,
    HTTPS_PROXY: url,
    NO_PROXY: local,
    http_proxy: url,
    https_proxy: url,
    no_proxy: local,
  }
}

/** Returns the function that restores the environment. */
function replaceVariables(variables: Readonly<Record<string, string>>): () => void {
  const before = Object.entries(process.env).filter(([name]) => replaced.test(name))
  for (const [name] of before) delete process.env[name]
  const overwritten = Object.entries(process.env).filter(([name]) => name in variables)
  Object.assign(process.env, variables)
  return () => {
    for (const name of Object.keys(variables)) delete process.env[name]
    Object.assign(process.env, Object.fromEntries([...before, ...overwritten]))
  }
}

function section(user: string, { accessKeyId, secretAccessKey }: typeof credentials): string {
  const settings = `aws_access_key_id = ${accessKeyId}\naws_secret_access_key = ${secretAccessKey}`
  return `[${user}]\n${settings}\n`
}
