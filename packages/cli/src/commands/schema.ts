// klamm schema: the subjects and schemas of any schema registry.

import { ConfigError } from '@klamm/base/env'
import type { SchemaInput, SchemaReference, SchemaRegistry } from '@klamm/client/schema-registry'
import { Command, InvalidArgumentError, Option } from 'commander'
import { nonNegativeInteger, positive } from '../arguments.ts'
import { Exit } from '../exit-codes.ts'
import type { GlobalOptions } from '../options.ts'
import {
  printable,
  printFields,
  printJson,
  printRows,
  printStatus,
  writeFormatted,
} from '../output.ts'
import {
  openEncoder,
  openRegistry,
  printWarnings,
  withRegistry,
  withRegistryOption,
} from '../schema/open-registry.ts'

interface FileOptions {
  readonly type?: 'avro' | 'json' | 'protobuf'
  readonly reference?: readonly SchemaReference[]
}

export function schemaCommand(stopped: () => AbortSignal): Command {
  const command = new Command('schema').description('manage the schemas of a schema registry')
  for (const each of [list(), get(), example(), register(), check(), importAll(stopped)]) {
    command.addCommand(withRegistryOption(each))
  }
  return command
}

function list(): Command {
  return new Command('ls')
    .description("list subjects with their latest version, or one subject's versions")
    .argument('[subject]')
    .option('--deleted', 'include what is soft-deleted')
    .action((subject: string | undefined, { deleted }: { deleted?: true }, command: Command) =>
      withRegistry(command, async (registry, globals) => {
        const rows = []
        for (const name of subject === undefined
          ? await registry.subjects({ deleted })
          : [subject]) {
          const all = await registry.versions(name, { deleted })
          for (const version of subject === undefined ? all.slice(-1) : all) {
            const { id, schemaType } = await registry.version(name, version, { deleted })
            rows.push({ subject: name, version, id, schemaType })
          }
        }
        printRows(globals, rows, [
          { title: 'SUBJECT', cell: row => row.subject },
          { title: 'VERSION', cell: row => row.version },
          { title: 'ID', cell: row => row.id },
          { title: 'TYPE', cell: row => row.schemaType },
        ])
      }),
    )
}

function get(): Command {
  return new Command('get')
    .description('print the text of a schema; with --format json, also its id and references')
    .argument('[subject]')
    .argument('[version]', 'the latest by default', versionArgument)
    .option('--id <id>', 'the schema with this id, instead of a subject', nonNegativeInteger)
    .option('--deleted', 'also find a soft-deleted version')
    .action(
      (
        subject: string | undefined,
        version: number | 'latest' | undefined,
        { id, deleted }: { id?: number; deleted?: true },
        command: Command,
      ) =>
        withRegistry(command, async (registry, { format }) => {
          if ((subject === undefined) === (id === undefined)) {
            throw new InvalidArgumentError('either a subject or --id must be given')
          }
          const found = await (id === undefined
            ? registry.version(subject as string, version, { deleted })
            : registry.schemaById(id))
          // A pipe gets the text too, so that `klamm schema get S > S.avsc` writes a schema file.
          if (format === 'json') printJson(found)
          else writeFormatted(process.stdout.isTTY ? printable(found.schema) : found.schema)
        }),
    )
}

function versionArgument(text: string): number | 'latest' {
  return text === 'latest' ? text : positive(text)
}

function example(): Command {
  return new Command('example')
    .description('print a line of JSON to edit and give to klamm produce --value-schema')
    .argument('<subject>')
    .argument('[version]', 'the latest by default', versionArgument)
    .option('--message <name>', 'the Protobuf message; by default the first')
    .action(
      (
        subject: string,
        given: number | 'latest' | undefined,
        { message }: { message?: string },
        command: Command,
      ) =>
        withRegistry(command, async registry => {
          const version = given === 'latest' ? undefined : given
          const encoder = await openEncoder(registry, { subject, version, messageName: message })
          const { InvalidData } = await import('@klamm/client/internal/schema-registry')
          try {
            writeFormatted(printable(encoder.example()))
          } catch (error) {
            throw error instanceof InvalidData ? new ConfigError(error.message) : error
          }
        }),
    )
}

function register(): Command {
  return fileCommand('register', async (registry, { subject, schema, warnings }, globals) => {
    const id = await registry.register(subject, schema)
    const { version } = await registry.lookup(subject, schema)
    printFields(globals, { subject, version, id })
    printWarnings(warnings)
  }).description('add a schema file to a subject, unless it has this schema already')
}

function check(): Command {
  return fileCommand('check', async (registry, { subject, schema, warnings }, globals) => {
    const { isCompatible, messages } = await registry.check(subject, schema)
    if (globals.format === 'json') printJson({ subject, isCompatible, messages, warnings })
    printStatus(`the schema is ${isCompatible ? '' : 'not '}compatible with ${subject}`)
    for (const message of messages) printStatus(`  ${message}`)
    printWarnings(warnings)
    if (!isCompatible) throw new Exit('failed')
  }).description('exit with 1 and the reasons if the subject would refuse a schema file')
}

function fileCommand(
  name: string,
  use: (
    registry: SchemaRegistry,
    given: { subject: string; schema: SchemaInput; warnings: readonly string[] },
    globals: GlobalOptions,
  ) => Promise<void>,
): Command {
  return new Command(name)
    .argument('<subject>', 'such as orders-value for the values of the topic orders')
    .argument('<file>')
    .addOption(
      new Option('--type <type>', 'by default from the extension: .avsc, .json or .proto').choices([
        'avro',
        'json',
        'protobuf',
      ]),
    )
    .option(
      '--reference <name=subject:version>',
      'a registered schema that the file uses under this name; can be repeated',
      addReference,
    )
    .action(async (subject: string, file: string, options: FileOptions, command: Command) => {
      const { readSchemaFile } = await import('../schema/schema-file.ts')
      const { schemaWarnings } = await import('@klamm/client/internal/schema-registry')
      const { warnings: ofFile, ...read } = readSchemaFile(file, options.type)
      const schema = { ...read, references: options.reference }
      await withRegistry(command, async (registry, globals) => {
        const warnings = [...ofFile, ...(await schemaWarnings(registry, subject, schema))]
        await use(registry, { subject, schema, warnings }, globals)
      })
    })
}

function addReference(text: string, earlier: readonly SchemaReference[] = []): SchemaReference[] {
  const [, name, subject, version] = /^([^=]+)=(.+):(\d+)$/.exec(text) ?? []
  if (name !== undefined && subject !== undefined) {
    return [...earlier, { name, subject, version: Number(version) }]
  }
  throw new InvalidArgumentError('expected name=subject:version, such as money.proto=money:1')
}

function importAll(stopped: () => AbortSignal): Command {
  return new Command('import')
    .description('copy another registry, with its ids, versions, soft deletions and configs')
    .addOption(
      new Option('--from <url>', 'the registry to read: http[s]://[user:password@]host:port')
        .env('KLAMM_SOURCE_REGISTRY')
        .makeOptionMandatory(),
    )
    .action(({ from }: { from: string }, command: Command) =>
      withRegistry(command, async (target, globals) => {
        const { RegistryImport } = await import('../schema/import-registry.ts')
        const source = await openRegistry(from, '--from', globals)
        if (source.urls.some(url => target.urls.includes(url))) {
          throw new InvalidArgumentError('--from and --schema-registry name the same registry')
        }
        const { problems, ...counts } = await new RegistryImport(source, target, stopped()).run()
        printFields(globals, { ...counts, problems: problems.length })
        for (const problem of problems) printStatus(`klamm: ${problem}`)
        if (problems.length > 0) throw new Exit('failed')
      }),
    )
}
