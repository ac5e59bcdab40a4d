// klamm test with --act and --check: searches for the faults under which a service goes wrong.

import type { FindBugsOptions } from '@klamm/testing/find-bugs'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { positive } from '../arguments.ts'
import { Exit } from '../exit-codes.ts'
import { printStatus, write } from '../output.ts'

interface SearchFlags extends Omit<FindBugsOptions, 'command' | 'act' | 'check'> {
  readonly act?: string
  readonly check?: string
  readonly dependency?: readonly string[]
  readonly allowHost?: readonly string[]
  readonly mode?: string | undefined
  readonly oauth?: true
}

export function searchFlags(): Option[] {
  const list = (flags: string, text: string): Option =>
    new Option(flags, `${text}; may be repeated`).argParser(
      (value, before: readonly string[] = []) => [...before, value],
    )
  const number = (flags: string, text: string): Option =>
    new Option(flags, text).argParser(value => (value === '0' ? 0 : positive(value)))
  return [
    new Option('--act <command>', 'a shell command that gives the service work for $KLAMM_RUN_ID'),
    new Option('--check <command>', 'a shell command that exits with 0 if the result is right'),
    list('--dependency <variable[=url]>', 'a variable with an address whose requests get faults'),
    list('--allow-host <host>', 'another host on which a dependency may be'),
    number('--instances <count>', 'with 2, instances are also frozen (default: 1)'),
    new Option('--ready <text>', 'what the service prints once it takes work'),
    new Option('--only <fault>', 'try only this fault from a report'),
    list('--skip <text>', 'omit the faults whose names contain this'),
    number('--pairs-for-ms <ms>', 'how long to try pairs of faults (default: 30000)'),
    number('--timeout-ms <ms>', 'how long to wait for a result (default: 15000)'),
    number('--start-timeout-ms <ms>', 'the limit for a start, --act and --check (default: 60000)'),
  ].map(option => option.helpGroup('Finding the bugs of a service, which the command starts:'))
}

export function isSearch(command: Command): boolean {
  return searchFlags().some(flag => command.getOptionValue(flag.attributeName()) !== undefined)
}

/** A signal ends this process at once, and the service with it. */
export async function searchService(command: readonly string[], flags: SearchFlags): Promise<void> {
  const { act, check, dependency = [], allowHost, mode, oauth, ...options } = flags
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
  const { BugFoundError, findBugs } = await import('@klamm/testing/find-bugs')
  const { ShellCommands } = await import('@klamm/testing/internal/find-bugs/commands')
  using shell = new ShellCommands({ ...process.env, ...dependencies })
  const callbacks = { act: shell.callback(act), check: shell.callback(check), log: printStatus }
  try {
    await findBugs({ ...options, ...callbacks, command, dependencies, allowHosts: allowHost })
  } catch (error) {
    if (!(error instanceof BugFoundError)) throw error
    write(error.message)
    throw new Exit('failed')
  }
}
