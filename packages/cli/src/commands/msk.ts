// klamm msk: serves a local emulation of the Amazon MSK API.

import { homedir } from 'node:os'
import { join } from 'node:path'
import { nodeClock } from '@klamm/base/node'
import type { MskOptions } from '@klamm/msk'
import { Command, Option } from 'commander'
import { nonNegativeInteger } from '../arguments.ts'
import { logLevelOption } from '../options.ts'
import { write } from '../output.ts'
import { stopSignal } from '../stop-signal.ts'

interface ServeOptions
  extends Pick<
    MskOptions,
    | 'port'
    | 'host'
    | 'home'
    | 'brokerPort'
    | 'logLevel'
    | 'storeUnsupported'
    | 'strict'
    | 'limitToVersion'
  > {
  readonly keys?: string
  readonly secrets?: string
  readonly admin?: readonly string[]
}

export function mskCommand(): Command {
  return new Command('msk')
    .description("manage local clusters with AWS's SDKs, CLI and Terraform; see docs/run/msk.md")
    .addCommand(serveCommand())
}

function serveCommand(): Command {
  return new Command('serve')
    .description('serve the API of Amazon MSK and run its clusters, until Ctrl-C')
    .option('--port <port>', 'port of the API; 0 picks a free one', nonNegativeInteger, 9400)
    .option(
      '--host <address>',
      'the address that the API listens on; must be a loopback address unless --keys is given',
      '127.0.0.1',
    )
    .addOption(
      new Option('--home <directory>', 'the directory that stores the clusters and the CA')
        .env('KLAMM_MSK_HOME')
        .default(join(homedir(), '.klamm-msk'), '~/.klamm-msk'),
    )
    .option('--keys <file>', 'verify requests and IAM logins with these access keys')
    .option(
      '--secrets <file>',
      'a file with the SCRAM secrets, used instead of AWS Secrets Manager',
    )
    .option('--admin <users...>', 'users or access key ids to which no ACL applies')
    .option(
      '--store-unsupported',
      'accept a KMS key, log delivery and any Kafka version; they are described but have no effect',
    )
    .option('--strict', 'refuse requests and IAM logins that Amazon MSK refuses')
    .option('--limit-to-version', "offer only the APIs and features of a cluster's Kafka version")
    .option(
      '--broker-port <port>',
      'the lowest broker port; each cluster uses the first 200 free ports starting at this one',
      nonNegativeInteger,
      20_000,
    )
    .addOption(logLevelOption('error', 'warn'))
    .action(serve)
}

async function serve({ keys, secrets, admin, ...options }: ServeOptions): Promise<void> {
  const isStopping = stopSignal(process, nodeClock.monotonicMs)
  // Imported on demand: `klamm --help` loads the module of every command, so a static import would
  // slow it down.
  const { startMsk } = await import('@klamm/msk')
  await using server = await startMsk({
    ...options,
    keysFile: keys,
    secretsFile: secrets,
    admins: admin,
  })
  write(`CA certificate: ${server.caFile}`)
  write(`ready: endpoint ${server.endpoint}`)
  await isStopping
}
