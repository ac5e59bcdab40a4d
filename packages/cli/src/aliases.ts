// Adds alternative spellings to a command: a flag that stands for another option, or for a
// positional argument. Commander itself allows one short and one long flag per option.

import { EventEmitter } from 'node:events'
import { assert, present } from '@klamm/base'
import { type Command, InvalidArgumentError, Option } from 'commander'

export interface Alias {
  /** The flags in commander's syntax: `-t, --topic <topic>`. */
  readonly flags: string
  /** The long flag of an option, such as `--from`, or an argument name, such as `topic`. */
  readonly for: string
  /** The value that the flag stands for when it is given without one. */
  readonly value?: string
  /** Translates the value that was given. */
  readonly map?: (text: string) => string
  /** Whether two values of the option can be given together; by default only equal ones can. */
  readonly agree?: (a: string, b: string) => boolean
}

export function addAliases(command: Command, aliases: readonly Alias[]): void {
  for (const [target, same] of Map.groupBy(aliases, alias => alias.for)) {
    if (target.startsWith('--')) aliasOption(command, target, same)
  }
  const ofArguments = aliases.filter(alias => !alias.for.startsWith('--'))
  if (ofArguments.length > 0) aliasArguments(command, ofArguments)
}

/** Registers the flag; `onValue` receives the flag's name and the translated value. */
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

/** A repeated flag keeps its last value; two spellings with different values are a conflict. */
function aliasOption(command: Command, target: string, aliases: readonly Alias[]): void {
  assert(command instanceof EventEmitter, 'the commander Command is not an EventEmitter')
  const event = `option:${target.slice(2)}`
  const agree = aliases.find(alias => alias.agree)?.agree ?? Object.is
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

/** Commander would check the positional arguments too early, so they are filled and parsed here. */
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
      const name = present([...flagged.keys()][0], 'an argument is left over, but no flag was used')
      command.error(`error: <${name}> is given both as a flag and as an argument ('${rest[0]}')`)
    }
  })
}
