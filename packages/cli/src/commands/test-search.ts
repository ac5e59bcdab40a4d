// klamm test with --act and --check: searches for the faults under which a service goes wrong.

import type { FindBugsOptions } from '@klamm/testing/find-bugs'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { positive, repeated } from '../arguments.ts'
import { Exit } from '../exit-codes.ts'
import { printStatus, write } from '../output.ts'

interface SearchFlags extends Omit<FindBugsOptions, 'command' | 'act' | 'check'> {
  readonly act?: string
  readonly check?: string
  readonly dependency?: readonly string[]
  readonly allowHost?: readonly string[]
  readonly relayPort?: readonly string[]
  readonly mode?: string | undefined
  readonly oauth?: true
}

export function searchFlags(): Option[] {
  const list = (flags: string, text: string): Option =>
    new Option(flags, `${text}; may be repeated`).argParser(repeated)
  const number = (flags: string, text: string): Option =>
    new Option(flags, text).argParser(value => (value === '0' ? 0 : positive(value)))
  return [
    new Option('--act <command>', 'a shell command that gives the service work for $KLAMM_RUN_ID'),
    new Option('--check <command>', 'a shell command that exits with 0 if the result is right'),
    list('--dependency <variable[=url]>', 'a variable with an address whose requests get faults'),
    list('--relay-port <name=port>', 'a fixed port for the relay of Kafka or of a dependency'),
    new Option('--fail-on-gaps', 'has no effect').hideHelp(),
    list('--allow-host <host>', 'another host on which a dependency may be'),
    number('--instances <count>', 'with 2, instances are also frozen (default: 1)'),
    new Option('--ready <text>', 'what the service prints once it takes work'),
    new Option('--only <fault>', 'try only this fault from a report'),
    list('--skip <text>', 'omit the faults whose names contain this, or accept this gap'),
    number('--pairs-for-ms <ms>', 'how long to try pairs of faults (default: 30000)'),
    number('--timeout-ms <ms>', 'how long to wait for a result (default: 15000)'),
    number('--late-result-ms <ms>', 'that wait once all work is acknowledged (default: the same)'),
    number('--start-timeout-ms <ms>', 'the limit for a start, --act and --check (default: 60000)'),
  ].map(option => option.helpGroup('Finding the bugs of a service, which the command starts:'))
}

export function isSearch(command: Command): boolean {
  return searchFlags().some(flag => command.getOptionValue(flag.attributeName()) !== undefined)
}

function relayPortsOf(flags: readonly string[]): Record<string, number[]> {
  const ports = new Map<string, number[]>()
  for (const text of flags) {
    const [, name, port] = /^(.+)=(\d+)$/.exec(text) ?? []
    if (name === undefined)
      throw new InvalidArgumentError(`--relay-port must be such as Kafka=9092, got '${text}'`)
    ports.set(name, [...(ports.get(name) ?? []), Number(port)])
  }
  return Object.fromEntries(ports)
}

/** A signal ends this process at once, and the service with it. */
export async function searchService(command: readonly string[], flags: SearchFlags): Promise<void> {
  const { act, check, dependency = [], allowHost, relayPort = [], mode, oauth, ...options } = flags
  if (!act?.trim() || !check?.trim())
    throw new InvalidArgumentError('to find the bugs of a service, give both --act and --check')
  if (mode !== 'inline' || oauth)
    throw new InvalidArgumentError('--act and --check cannot be used with --mode or --oauth')
  const dependencies = Object.fromEntries(
    dependency.map(text => {
      const [name = '', value = process.env[name]] = text.split(/=(.*)/s)
      return [name, value]
    }),
  )
  const named = { dependencies, relayPorts: relayPortsOf(relayPort), allowHosts: allowHost }
  const { BugFoundError, InconclusiveError, findBugs } = await import('@klamm/testing/find-bugs')
  const { ShellCommands } = await import('@klamm/testing/internal/find-bugs/commands')
  using shell = new ShellCommands({ ...process.env, ...dependencies })
  // Its reports have several lines, and indent the output of the service.
  const log = (report: string): void => printStatus(...report.split('\n'))
  const callbacks = { act: shell.callback(act), check: shell.callback(check), log }
  try {
    await findBugs({ ...options, ...callbacks, ...named, command })
  } catch (error) {
    if (error instanceof InconclusiveError) {
      log(`klamm: ${error.message}`)
      throw new Exit('inconclusive')
    }
    if (!(error instanceof BugFoundError)) throw error
    write(...error.message.split('\n'))
    throw new Exit('failed')
  }
}
