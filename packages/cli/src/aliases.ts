// Adds alternative spellings to a command: a flag that stands for another option, or for a
// positional argument. Commander itself allows one short and one long flag per option.

import { EventEmitter } from 'node:events'
import { assert, present } from '@klamm/base'
import { type Command, InvalidArgumentError, Option } from 'commander'

export interface Alias {
  /** The flags in commander's syntax: `-t, --topic <topic>`. */
  readonly flags: string
  /**
   * What the alias stands for: the long flag of an option, such as `--from`, or the name of a
   * positional argument, such as `topic`.
   */
  readonly for: string
  /** The value to use when the flag is given without a value. */
  readonly value?: string
  /** Converts the flag's value to the value that the target option or argument expects. */
  readonly map?: (text: string) => string
  /**
   * Whether two values given through different spellings of the option are compatible. By default
   * they must be equal.
   */
  readonly areCompatible?: (a: string, b: string) => boolean
}

export function addAliases(command: Command, aliases: readonly Alias[]): void {
  for (const [target, same] of Map.groupBy(aliases, alias => alias.for)) {
    if (target.startsWith('--')) aliasOption(command, target, same)
  }
  const ofArguments = aliases.filter(alias => !alias.for.startsWith('--'))
  if (ofArguments.length > 0) aliasArguments(command, ofArguments)
}

/**
 * Registers an alias flag. `onValue` receives the flag's name and its value, which the alias's
 * `map` has converted to the form that the target option or argument expects.
 */
function addFlag(
  command: Command,
  { flags, for: target, value, map = String }: Alias,
  onValue: (flag: string, value: string) => void,
): void {
  const meaning = target.startsWith('--') ? target : `the argument <${target}>`
  const option = new Option(flags, `same as ${meaning}${value === undefined ? '' : ` ${value}`}`)
  command.addOption(option).on(`option:${option.name()}`, (text?: string | null) => {
    onValue(option.long ?? flags.slice(0, 2), map(text ?? value ?? ''))
  })
}

/**
 * Adds aliases of an option. If the same flag is repeated, its last value wins; if two different
 * spellings are given different values, the command fails with a conflict error.
 */
function aliasOption(command: Command, target: string, aliases: readonly Alias[]): void {
  assert(command instanceof EventEmitter, 'the commander Command is not an EventEmitter')
  const event = `option:${target.slice(2)}`
  const agree = aliases.find(alias => alias.areCompatible)?.areCompatible ?? Object.is
  const given = new Map<string, string>()
  let spelling = target
  command.on(event, (value: string) => {
    const other = [...given].find(([flag, text]) => flag !== spelling && !agree(text, value))
    if (other !== undefined) {
      const [flag, text] = other
      command.error(`error: ${flag} and ${spelling} conflict: they give '${text}' and '${value}'`)
    }
    given.set(spelling, value)
  })
  for (const alias of aliases) {
    addFlag(command, alias, (flag, value) => {
      spelling = flag
      command.emit(event, value)
      spelling = target
    })
  }
}

/**
 * Lets the user pass a positional argument as a flag instead. Commander validates positional
 * arguments too early to see the values of these flags. So this function turns that validation off,
 * and parses the arguments itself just before the command runs.
 */
function aliasArguments(command: Command, aliases: readonly Alias[]): void {
  const flagged = new Map<string, string[]>()
  for (const alias of aliases) {
    addFlag(command, alias, (_flag, value) => {
      flagged.set(alias.for, [...(flagged.get(alias.for) ?? []), value])
    })
  }
  command.usage(command.usage())
  const declared = command.registeredArguments.map(argument => {
    const { required, parseArg } = argument
    argument.required = false
    delete argument.parseArg
    return { argument, required, parseArg }
  })
  command.hook('preAction', () => {
    const rest = [...command.args]
    command.processedArgs = declared.map(({ argument, required, parseArg }) => {
      const name = argument.name()
      const values = flagged.get(name) ?? rest.splice(0, argument.variadic ? rest.length : 1)
      if (values.length === 0 && required) {
        command.error(`error: missing required argument '${name}'`)
      }
      if (argument.variadic) return values
      if (values.length > 1) command.error(`error: only one ${name} can be given, got ${values}`)
      const [text] = values
      if (text === undefined || parseArg === undefined) return text ?? argument.defaultValue
      try {
        return parseArg(text, undefined)
      } catch (error) {
        if (!(error instanceof InvalidArgumentError)) throw error
        return command.error(`error: '${text}' is invalid for argument '${name}'. ${error.message}`)
      }
    })
    if (rest.length > 0) {
      const name = present([...flagged.keys()][0], 'extra argument, but no alias flag was used')
      command.error(`error: <${name}> is given both as a flag and as an argument ('${rest[0]}')`)
    }
  })
}
