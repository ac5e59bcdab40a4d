// klamm fault: adds, lists and heals the faults of a cluster through its control API.

import { faultKinds, ruleFields } from '@klamm/testing/internal/test-cluster/control/rule-schemas'
import { Argument, Command, InvalidArgumentError, Option } from 'commander'
import { type ControlFlags, callControl } from '../control-client.ts'
import { type Column, printFields, printRows, printStatus } from '../output.ts'

interface ShownFault {
  readonly id: number
  readonly rule: { readonly kind: string }
  readonly hits: number
}

export function faultCommand(): Command {
  return new Command('fault')
    .description(
      'inject faults into the cluster of `klamm test` or `klamm up --control`; the token is read ' +
        'from KLAMM_CONTROL_TOKEN',
    )
    .addOption(new Option('--control-url <url>', 'the control API').env('KLAMM_CONTROL_URL'))
    .addCommand(addCommand())
    .addCommand(new Command('ls').alias('list').description('list the faults').action(list))
    .addCommand(
      new Command('heal')
        .description('heal faults')
        .argument('[ids...]', 'by default all faults')
        .action(heal),
    )
}

function addCommand(): Command {
  const command = new Command('add')
    .description('add a fault, and print its id')
    .addArgument(new Argument('<kind>', 'what the fault does').choices(faultKinds))
  for (const [name, field] of Object.entries(ruleFields)) {
    const flag = name.replaceAll(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    const isNumber = field.type === 'number'
    const option = new Option(`--${flag} <${isNumber ? 'number' : 'name'}>`, field.description)
    if (field.type === 'enum') option.choices(field.options)
    command.addOption(isNumber ? option.argParser(number) : option)
  }
  return command.action(add)
}

function number(text: string): number {
  if (text.trim() !== '' && Number.isFinite(Number(text))) return Number(text)
  throw new InvalidArgumentError('must be a number')
}

async function add(kind: string, fields: object, command: Command): Promise<void> {
  const flags = command.optsWithGlobals<ControlFlags>()
  const { id } = await callControl<ShownFault>(flags, 'POST', '/faults', { kind, ...fields })
  printFields(flags, { id })
}

const columns: readonly Column<ShownFault>[] = [
  { title: 'id', cell: ({ id }) => id },
  { title: 'kind', cell: ({ rule }) => rule.kind },
  { title: 'hits', cell: ({ hits }) => hits },
  {
    title: 'rule',
    cell({ rule: { kind: _, ...fields } }) {
      const pairs = Object.entries(fields).map(([name, value]) => `${name}=${value}`)
      return pairs.join(' ')
    },
  },
]

async function list(_options: object, command: Command): Promise<void> {
  const flags = command.optsWithGlobals<ControlFlags>()
  const { faults } = await callControl<{ faults: ShownFault[] }>(flags, 'GET', '/faults')
  printRows(flags, faults, columns)
}

async function heal(given: readonly string[], _options: object, command: Command): Promise<void> {
  const flags = command.optsWithGlobals<ControlFlags>()
  const invalid = given.find(text => !/^\d+$/.test(text))
  if (invalid !== undefined) {
    throw new InvalidArgumentError(`the id of a fault must be an integer, got '${invalid}'`)
  }
  if (given.length === 0) {
    await callControl(flags, 'DELETE', '/faults')
    printStatus('all faults healed')
  }
  for (const id of given) {
    await callControl(flags, 'DELETE', `/faults/${id}`)
    printStatus(`fault ${id} healed`)
  }
}
