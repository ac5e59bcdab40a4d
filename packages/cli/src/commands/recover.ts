// klamm recover: starts a new quorum from the one disk that is left of a cluster, either in the
// directory of a stopped broker or through a running one.

import { existsSync } from 'node:fs'
import { createInterface } from 'node:readline/promises'
import { ConfigError, StorageError } from '@klamm/base/env'
import { Command, InvalidArgumentError } from 'commander'
import { nonNegativeInteger } from '../arguments.ts'
import { explaining, openPoint } from '../backup-store.ts'
import { Exit } from '../exit-codes.ts'
import { explicitTimeoutMs, type GlobalOptions, withAdmin } from '../options.ts'
import { isHumanReadable, printJson, printStatus, write } from '../output.ts'
import { nextSteps, planLines, reportLines, stepsAfter } from '../recovery-text.ts'

interface RecoverOptions {
  readonly yes?: true
  readonly backup?: string
  readonly brokerId?: number
}

export function recoverCommand(): Command {
  return new Command('recover')
    .description("start a new quorum from one broker, if most of a cluster's disks are lost")
    .argument(
      '[directory]',
      'the data directory of a stopped broker; without it, a running broker is recovered, as given by -b',
    )
    .option(
      '--broker-id <id>',
      'the running broker to recover; by default the one that loses the least',
      nonNegativeInteger,
    )
    .option('--yes', 'do not ask for confirmation')
    .option(
      '--backup <url>',
      "the cluster's backup, to see whether it is newer, and for tiered topics",
    )
    .action(async (directory: string | undefined, options: RecoverOptions, command: Command) => {
      checkArguments(directory, options)
      if (directory === undefined) return await recoverRunning(options, command)
      try {
        const isText = isHumanReadable(command.optsWithGlobals<GlobalOptions>())
        await explaining(() => recover(directory, options, isText))
      } catch (error) {
        throw explained(error)
      }
    })
}

async function recover(
  directory: string,
  { yes, backup }: RecoverOptions,
  isText: boolean,
): Promise<void> {
  const { planRecovery } = await import('@klamm/node/host/recover-directory')
  const { report, apply } = await planRecovery(
    directory,
    backup === undefined ? undefined : history => openPoint(backup, { history }),
  )
  const done = `Broker ${report.brokerId} is the only voter, in generation ${report.generation}.`
  await offer(
    { report, lines: reportLines(report), apply, done, next: nextSteps(report) },
    yes,
    isText,
  )
}

function recoverRunning({ yes, brokerId }: RecoverOptions, command: Command): Promise<void> {
  const use: Parameters<typeof withAdmin<void>>[1] = async (admin, globals) => {
    const report = await admin.describeRecovery({ brokerId })
    const timeoutMs = explicitTimeoutMs(command)
    const apply = () => admin.recoverQuorum({ confirm: yes ?? report.id, brokerId, timeoutMs })
    const done = `Broker ${report.brokerId} serves, and instances with empty data directories can join it.`
    const found = { report, lines: planLines(report), apply, done, next: stepsAfter(report) }
    await offer(found, yes, isHumanReadable(globals))
  }
  return withAdmin(command, use, { mayBeStarting: true })
}

function checkArguments(directory: string | undefined, { backup, brokerId }: RecoverOptions): void {
  if (directory === undefined && backup !== undefined)
    throw new InvalidArgumentError('--backup needs a directory; a running broker knows its backup')
  if (directory !== undefined && brokerId !== undefined)
    throw new InvalidArgumentError(
      '--broker-id is for a running broker, and cannot be combined with a directory',
    )
  if (directory !== undefined && /^[^/\\]+:\d+$/.test(directory) && !existsSync(directory))
    throw new InvalidArgumentError(
      `to recover a running broker, use: klamm recover -b ${directory}`,
    )
}

interface Offer {
  readonly report: object
  /** The report in words. */
  readonly lines: readonly string[]
  readonly apply: () => Promise<unknown>
  /** What is printed after a recovery. */
  readonly done: string
  readonly next: readonly string[]
}

async function offer(
  { report, lines, apply, done, next }: Offer,
  yes: true | undefined,
  isText: boolean,
): Promise<void> {
  const canAsk = process.stdin.isTTY === true && process.stderr.isTTY === true
  if (isText) write(...lines)
  // The operator must see what to confirm, wherever the result goes.
  else printStatus(...lines)
  const isConfirmed = yes || (canAsk && (await confirm()))
  if (isConfirmed) await apply()
  const steps = isConfirmed ? next : []
  if (!isText) printJson({ ...report, isRecovered: isConfirmed, nextSteps: steps })
  if (!isConfirmed) {
    printStatus(`klamm: nothing was changed${canAsk ? '' : '; add --yes to recover'}`)
    throw new Exit(canAsk ? 'failed' : 'usage')
  }
  printStatus('', `Recovered. ${done}`, ...steps.map((step, i) => `  ${i + 1}. ${step}`))
}

async function confirm(): Promise<boolean> {
  const lines = createInterface({ input: process.stdin, output: process.stderr })
  try {
    const answer = await lines.question('\nThis cannot be undone. Type "yes" to recover: ')
    return answer.trim().toLowerCase() === 'yes'
  } catch {
    // Ctrl-C or Ctrl-D.
    return false
  } finally {
    lines.close()
  }
}

function explained(error: unknown): unknown {
  if (!(error instanceof StorageError || error instanceof ConfigError)) return error
  const code = error instanceof StorageError ? error.code : undefined
  const lacksAdvice = code === 'inUse' && !/(stop the broker first|try again)$/.test(error.message)
  printStatus(`klamm: ${error.message}${lacksAdvice ? ': stop the broker first' : ''}`)
  return new Exit(code === 'foreign' ? 'notFound' : 'failed')
}
