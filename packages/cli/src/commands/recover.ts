// klamm recover: starts a new quorum from the one disk that is left of a cluster.

import { createInterface } from 'node:readline/promises'
import { ConfigError, StorageError } from '@klamm/base/env'
import { Command } from 'commander'
import { explaining, openPoint } from '../backup-store.ts'
import { Exit } from '../exit-codes.ts'
import type { GlobalOptions } from '../options.ts'
import { isHumanReadable, printable, printJson, printStatus, write } from '../output.ts'
import { nextSteps, reportLines } from '../recovery-text.ts'

interface RecoverOptions {
  readonly yes?: true
  readonly backup?: string
}

export function recoverCommand(): Command {
  return new Command('recover')
    .description(
      "start a new quorum from one stopped broker, if most of a cluster's disks are lost",
    )
    .argument('<directory>', 'the data directory of the broker that is left')
    .option('--yes', 'do not ask for confirmation')
    .option('--backup <url>', "the cluster's backup, which knows the tiers of tiered topics")
    .action(async (directory: string, options: RecoverOptions, command: Command) => {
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
  const canAsk = process.stdin.isTTY === true && process.stderr.isTTY === true
  if (isText) write(printable(reportLines(report).join('\n')))
  // The operator must see what to confirm, wherever the result goes.
  else printStatus(reportLines(report).join('\n'))
  const isConfirmed = yes || (canAsk && (await confirm()))
  if (isConfirmed) await apply()
  const steps = isConfirmed ? nextSteps(report) : []
  if (!isText) printJson({ ...report, isRecovered: isConfirmed, nextSteps: steps })
  if (!isConfirmed) {
    printStatus(`klamm: nothing was changed${canAsk ? '' : '; add --yes to recover'}`)
    throw new Exit(canAsk ? 'failed' : 'usage')
  }
  const done = `\nRecovered. Broker ${report.brokerId} is the only voter, in generation ${report.generation}.`
  printStatus([done, ...steps.map((step, i) => `  ${i + 1}. ${step}`)].join('\n'))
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
