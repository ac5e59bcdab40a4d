// Runs one command. This is the only place that turns errors into exit codes; see exit-codes.ts.

import { ConfigError, StorageError } from '@klamm/base/env'
import { CommanderError, InvalidArgumentError } from 'commander'
import { Exit, exitCodes, exitOf } from './exit-codes.ts'
import { printStatus, reportLines } from './output.ts'
import { newProgram } from './program.ts'
import { checkOwnVariables } from './variables.ts'

const openFilesAdvice =
  'klamm: raise the open-file limit (ulimit -Hn, or LimitNOFILE in systemd), or lower max.connections'

export async function run(args: readonly string[]): Promise<number> {
  checkOwnVariables()
  const program = await newProgram(args)
  try {
    await program.parseAsync(args, { from: 'user' })
    return exitCodes.done
  } catch (error) {
    // An InvalidArgumentError that reaches this point was thrown by a command's action, so it has
    // not been printed yet. Commander prints only the errors that it detects itself.
    if (error instanceof InvalidArgumentError) {
      printStatus(`klamm: ${error.message}`)
      return exitCodes.usage
    }
    if (error instanceof CommanderError)
      return error.exitCode === 0 ? exitCodes.done : exitCodes.usage
    if (error instanceof Exit) return error.code
    if (error instanceof ConfigError) {
      printStatus(...reportLines(`klamm: ${error.message}`))
      return exitCodes.failed
    }
    if (isFileSystemError(error) || error instanceof StorageError) {
      printStatus(`klamm: ${error.message}`)
      if (/too many open files/i.test(error.message)) printStatus(openFilesAdvice)
      return exitCodes.failed
    }
    const { KafkaError } = await import('@klamm/client')
    if (!KafkaError.is(error)) throw error
    for (const each of error.errors.length > 0 ? error.errors : [error])
      printStatus(`klamm: ${each.message}`)
    // If the message names a TLS or SASL option of the client, explain where CLI users set it.
    if (/`s(?:as|s)l`|does not use TLS|certificate/.test(error.message))
      printStatus(
        'klamm: set TLS and SASL options in the --command-config file: security.protocol, ssl.truststore.location, …',
      )
    return exitCodes[exitOf(error.code)]
  }
}

/** Whether this is a file system error, whose message names the path. */
function isFileSystemError(error: unknown): error is Error {
  return error instanceof Error && 'syscall' in error && 'path' in error
}
