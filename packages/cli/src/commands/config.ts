// klamm config: shows and changes the configs of topics, brokers and groups.

import type { ConfigResourceType } from '@klamm/client'
import { Argument, Command } from 'commander'
import { nameValues } from '../arguments.ts'
import { checkGroups, checkTopics } from '../inspect.ts'
import { printRows } from '../output.ts'
import { setConfigs } from '../set-configs.ts'
import { AdminCommand } from './admin-command.ts'

const types: readonly ConfigResourceType[] = ['topic', 'broker', 'group']

export function configCommand(): Command {
  return new Command('config')
    .description('read and change configs of topics, brokers and groups')
    .addCommand(get())
    .addCommand(set())
}

const typeArgument = () => new Argument('<type>', 'the resource type').choices(types)

function get(): Command {
  return new AdminCommand('get')
    .description('show the configs that are set; --all includes defaults')
    .addArgument(typeArgument())
    .argument('[name]', 'a topic, a broker id or a group; omit for cluster-wide broker configs', '')
    .option('--all', 'include configs that have their default value')
    .connected(
      async (
        { admin, globals },
        type: ConfigResourceType,
        name: string,
        options: { readonly all?: true },
      ) => {
        const { noEffectNote } = await import('@klamm/broker/config')
        const query = { resources: [{ type, name }], includeDocumentation: true }
        const [found] = await admin.describeConfigs(query)
        const entries = [...(found?.configs.values() ?? [])].map(({ documentation, ...entry }) => ({
          ...entry,
          hasEffect: documentation?.startsWith(noEffectNote) !== true,
        }))
        const shown = options.all ? entries : entries.filter(({ isDefault }) => !isDefault)
        printRows(globals, shown, [
          { title: 'CONFIG', cell: entry => entry.name },
          { title: 'VALUE', cell: entry => (entry.isSensitive ? 'secret' : entry.value) },
          { title: 'SOURCE', cell: entry => entry.source },
          { title: 'NOTE', cell: entry => (entry.hasEffect ? '' : 'no effect') },
        ])
      },
    )
}

function set(): Command {
  return new AdminCommand('set')
    .description('change configs; an empty value (name=) restores the default')
    .addArgument(typeArgument())
    .argument('<name>', "a topic, a broker id or a group; '' for all brokers")
    .argument('<configs...>', 'name=value')
    .connected(
      async ({ admin, kafka }, type: ConfigResourceType, name: string, given: string[]) => {
        const values = nameValues(given)
        const change = { configs: Object.keys(values) }
        if (type === 'topic') await checkTopics(kafka, [name], change)
        if (type === 'group') await checkGroups(kafka, [name], change)
        await setConfigs(admin, { type, name }, values)
      },
    )
}
